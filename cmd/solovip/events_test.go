package main

import (
	"bufio"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/state/history"
	"github.com/solovip/solovip/status"
)

func held(ago time.Duration, claim, holder string, token arbiter.Token) status.Event {
	return status.Event{Time: time.Now().Add(-ago), What: status.Holds, Claim: claim, Member: holder, Token: token, GapMS: -1}
}

func noteEvents(t *testing.T, dir string, events ...status.Event) {
	t.Helper()
	s := history.New(dir)
	s.Add(events...)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestEvents(t *testing.T) {
	dir := t.TempDir()
	if code, out, _ := solovip(t, "events", "--state-dir", dir); code != 0 || !strings.Contains(out,
		"run this command on a cluster member") {
		t.Errorf("without a history: code %d, %s", code, out)
	}
	noteEvents(t, dir, held(3*time.Hour, "web", "lb01", 7), held(2*time.Minute, "web", "lb02", 8), held(time.Minute, "mail", "lb02", 3))
	for _, c := range []struct {
		args string
		want []string // one for each line
	}{
		{"", []string{
			"web   lb01 holds the VIP (fencing token 7)", "web   lb02 holds the VIP (fencing token 8)",
			"mail  lb02 holds the VIP (fencing token 3)",
		}},
		{"--since 1h --claim web", []string{"web  lb02 holds the VIP (fencing token 8)"}},
		{"--claim mail --json", []string{`"event":"holds","claim":"mail","member":"lb02","token":3`}},
		{"--claim ftp", []string{"no matching events"}},
	} {
		code, out, errOut := solovip(t, append([]string{"events", "--state-dir", dir}, strings.Fields(c.args)...)...)
		lines := strings.Split(strings.TrimSpace(out), "\n")
		if code != 0 || errOut != "" || len(lines) != len(c.want) {
			t.Errorf("events %s: code %d, %s, want %d lines:\n%s", c.args, code, errOut, len(c.want), out)
			continue
		}
		for i, want := range c.want {
			if !strings.Contains(lines[i], want) {
				t.Errorf("events %s: line %d is %q, want %q", c.args, i, lines[i], want)
			}
		}
	}
}

func TestEventsFollow(t *testing.T) {
	dir := t.TempDir()
	noteEvents(t, dir, held(time.Minute, "web", "lb01", 7))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	r, w := io.Pipe()
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, []string{"solovip", "events", "--follow", "--state-dir", dir}, w, io.Discard)
		_ = w.Close()
	}()
	lines := bufio.NewScanner(r)
	if !lines.Scan() || !strings.Contains(lines.Text(), "lb01 holds the VIP") {
		t.Fatalf("first line: %q", lines.Text())
	}
	noteEvents(t, dir, held(0, "web", "lb02", 8))
	if !lines.Scan() || !strings.Contains(lines.Text(), "lb02 holds the VIP") {
		t.Fatalf("the new event: %q", lines.Text())
	}
	cancel()
	if got := <-code; got != 0 {
		t.Errorf("interrupted: code %d", got)
	}
}

func TestExplain(t *testing.T) {
	snap := lease()
	snap.Load().Claims[0].IfLost = []status.Loss{{Member: "lb02", Follows: "lb01 keeps the VIP"}}
	dir, _ := serve(t, snap)
	if code, out, _ := solovip(t, "explain", "VI_1", "--run-dir", dir); code != 0 || !strings.HasPrefix(out,
		"lb01 holds VI_1 (leased by the witness).\n") {
		t.Errorf("code %d:\n%s", code, out)
	}
	if code, out, _ := solovip(t, "explain", "--if-lost", "lb02", "--run-dir", dir); code != 0 || out != "If lb02 is lost now: lb01 keeps the VIP.\n" {
		t.Errorf("--if-lost: code %d:\n%s", code, out)
	}
	if code, _, errOut := solovip(t, "explain", "VI_1", "--if-lost", "lb9", "--run-dir", dir); code != exitUsage || !strings.Contains(errOut, "lb02") {
		t.Errorf("an unknown member: code %d, %s", code, errOut)
	}
}
