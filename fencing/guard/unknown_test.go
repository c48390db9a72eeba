package guard

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/await"
)

// A status command that cannot tell is reported, also while a process shows that the service runs.
func TestUnknownIsReported(t *testing.T) {
	t.Parallel()
	for trouble, hangs := range map[string]bool{"exit 4": false, "sleep 1000": true} {
		dir, doubts := t.TempDir(), make(chan error, 1000)
		g, err := New(Config{
			Name: "ip", RunDir: dir, Start: sh("touch %s/up; %s", dir, map[bool]string{false: "exec sleep 1000"}[hangs]), Stop: sh("rm %s/up", dir), Status: sh("cd %s; [ ! -e blind ] || %s; test -e up", dir, trouble),
			StartTimeout: await.Patience, HealthInterval: often, HealthTimeout: time.Second, Doubted: func(err error) { doubts <- err },
		})
		check(t, err)
		check(t, g.Start(t.Context(), nil))
		check(t, os.WriteFile(filepath.Join(dir, "blind"), nil, 0o600))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- g.Watch(ctx) }()
		if unknown, is := errors.AsType[UnknownError](<-doubts); !is || unknown.Hangs != hangs {
			t.Errorf("%s: the doubt is %+v", trouble, unknown)
		}
		check(t, os.Remove(filepath.Join(dir, "blind")))
		await.That(t, "the doubt ends", func() bool { return <-doubts == nil })
		cancel()
		wantError(t, <-ended, context.Canceled.Error())
		check(t, g.Kill(t.Context()))
		g.Close()
	}
}

func TestABackupRunsTheStatusCommandOnceInAnInterval(t *testing.T) {
	dir := t.TempDir()
	g, err := New(Config{Name: "ip", RunDir: dir, Start: sh("true"), Status: sh("echo >>%s/calls; exit 3", dir), HealthInterval: time.Hour})
	check(t, err)
	defer g.Close()
	for range 5 {
		if state, err := NewSet(g).Glance(t.Context()); state != Stopped {
			t.Errorf("it is %v: %v", state, err)
		}
	}
	if calls, _ := os.ReadFile(dir + "/calls"); len(calls) != 1 {
		t.Errorf("it has run %d times", len(calls))
	}
}
