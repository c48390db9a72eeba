package probe

import (
	"context"
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// misc returns a check that runs a shell command.
func misc(text string, dynamic bool) virtual.Checker {
	return virtual.Checker{Check: virtual.MiscCheck{
		Command: reading.Command{Args: []string{"/bin/sh", "-c", text}}, Timeout: time.Minute, Dynamic: dynamic,
	}}
}

func TestMisc(t *testing.T) {
	weight := func(n int) Outcome { return Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Set, Value: n}} }
	for _, row := range []struct {
		name    string
		text    string
		dynamic bool
		want    Outcome
	}{
		{"status 0", "exit 0", false, Outcome{OK: true}},
		{"status 1", "exit 1", false, Outcome{Why: "/bin/sh: exit status 1"}},
		{"status 2", "exit 2", false, Outcome{Why: "/bin/sh: exit status 2"}},
		{"dynamic 0 is the configured weight", "exit 0", true, Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Add}}},
		{"dynamic 1", "exit 1", true, Outcome{Why: "/bin/sh: exit status 1"}},
		{"dynamic 2 drains", "exit 2", true, weight(0)},
		{"dynamic 255", "exit 255", true, weight(253)},
		{"dynamic, killed", "kill -9 $$", true, Outcome{Why: "/bin/sh: signal: killed"}},
	} {
		t.Run(row.name, func(t *testing.T) {
			if got := soon(t, misc(row.text, row.dynamic), time.Minute); got != row.want {
				t.Errorf("%+v, want %+v", got, row.want)
			}
		})
	}
}

// TestMiscWithoutResult: if the program cannot be started, that says nothing about the server.
func TestMiscWithoutResult(t *testing.T) {
	script := filepath.Join(t.TempDir(), "check")
	if err := os.WriteFile(script, []byte("#!/bin/sh\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, check := range map[string]virtual.MiscCheck{
		"no such program": {Command: reading.Command{Args: []string{"/no/such/program"}}},
		"none in PATH":    {Command: reading.Command{Args: []string{"no-such-program"}}},
		"not executable":  {Command: reading.Command{Args: []string{script}}},
		"no such user":    {Command: reading.Command{Args: []string{"/bin/true"}}, User: "no-such-user"},
		"no such group":   {Command: reading.Command{Args: []string{"/bin/true"}}, User: "root no-such-group"},
	} {
		check.Timeout = time.Minute
		if got := attempt(t, virtual.Checker{Check: check}); got.OK || !got.Unknown || got.Why == "" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// TestMiscRunsAs: the program runs as the user of the check.
func TestMiscRunsAs(t *testing.T) {
	if os.Getuid() != 0 {
		missing(t, "not root")
	}
	for _, name := range []string{"nobody", "daemon"} {
		u, err := user.Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		c := misc("test $(id -u) = "+u.Uid, false)
		check := c.Check.(virtual.MiscCheck)
		check.User = name
		c.Check = check
		p, err := New(c)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Probe(t.Context()); !got.OK {
			t.Errorf("%s: %s", name, got.Why)
		}
	}
}

// TestMiscTimeout: misc_timeout limits the run time of the program.
func TestMiscTimeout(t *testing.T) {
	c := misc("sleep 600", true)
	check := c.Check.(virtual.MiscCheck)
	check.Timeout = shortly
	c.Check = check
	if got := soon(t, c, time.Minute); got.OK || got.Why != "/bin/sh: timeout: killed after 1.0 s" {
		t.Errorf("%+v", got)
	}
}

// TestMiscCannotBeKilled: a program that hangs in the kernel does not block the check, and is not started
// again until it has exited.
func TestMiscCannotBeKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newMisc(virtual.MiscCheck{Command: reading.Command{Args: []string{"check"}}, Timeout: time.Millisecond})
		end, started := make(chan struct{}), 0
		hang := func(context.Context) error { started++; <-end; return errors.New("killed") }
		const why = "check: hangs in the kernel and cannot be killed"
		for range 3 {
			if got := p.attempt(t.Context(), hang); got.OK || got.Why != why {
				t.Errorf("%+v, want %q", got, why)
			}
		}
		close(end)
		synctest.Wait()
		if started != 1 {
			t.Errorf("started %d times", started)
		}
		if got := p.attempt(t.Context(), func(context.Context) error { return nil }); !got.OK {
			t.Errorf("it has ended, and still %+v", got)
		}
	})
}
