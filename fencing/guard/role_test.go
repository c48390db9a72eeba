package guard_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/testing/await"
)

// replica is a service that has its role in a file, and starts as a standby.
type replica struct {
	dir           string
	service, role *guard.Guard
	pid           int
}

// newReplica starts one. An empty command is none, except for role.
func newReplica(t *testing.T, promote, demote, role string) replica {
	t.Helper()
	dir := t.TempDir()
	cfg := guard.Config{
		Name: "db", RunDir: dir, Always: true, StopTimeout: limit, StartTimeout: limit, HealthInterval: 50 * time.Millisecond, HealthTimeout: limit,
		Start: script(t, dir, "run", "trap 'touch @DIR@/orderly; exit' TERM; echo standby >@DIR@/is; echo $$ >@DIR@/pid; while :; do sleep 0.05; done"),
	}
	cfg.Health = script(t, dir, "health", "kill -0 $(cat @DIR@/pid)") // a start is complete when the service has noted its role
	cfg.Stateful.Promote = script(t, dir, "promote", promote)
	cfg.Stateful.Role = script(t, dir, "role", role+"\nkill -0 $(cat @DIR@/pid) && cat @DIR@/is")
	if demote != "" {
		cfg.Stateful.Demote = script(t, dir, "demote", demote)
	}
	r := replica{dir: dir, service: newGuard(t, cfg)}
	cfg.Always = false
	var err error
	if r.role, err = guard.NewRole(cfg, r.service); err != nil {
		t.Fatal(err)
	}
	start(t, r.service)
	r.pid = pidIn(t, filepath.Join(dir, "pid"))
	return r
}

const (
	promotes = "echo primary >@DIR@/is"
	demotes  = "echo standby >@DIR@/is"
)

func (r replica) has(file string) bool {
	_, err := os.Stat(filepath.Join(r.dir, file))
	return err == nil
}

func (r replica) write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, file), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (r replica) demote(t *testing.T) {
	t.Helper()
	if err := r.role.Stop(t.Context()); err != nil {
		t.Fatalf("demote: %v", err)
	}
	want(t, r.role, guard.Stopped)
}

// survivesCleanUp reports whether the successor of a dead daemon would leave the service running.
func (r replica) survivesCleanUp(t *testing.T) bool {
	t.Helper()
	left, err := guard.Adopt(r.dir, nil, nil, nil)
	if err != nil || len(left) != 1 {
		t.Fatalf("%d guards are adopted: %v", len(left), err)
	}
	defer left[0].Close()
	return left[0].Always()
}

func TestRoleChangesWhileTheServiceRuns(t *testing.T) {
	r := newReplica(t, `test "$SOLOVIP_TOKEN" = 7 && `+promotes, demotes, "echo a warning >&2")
	want(t, r.role, guard.Stopped)
	if err := r.role.Start(t.Context(), []string{"SOLOVIP_TOKEN=7"}); err != nil {
		t.Fatal(err)
	}
	if want(t, r.role, guard.Running); r.survivesCleanUp(t) {
		t.Error("a clean-up would spare the primary")
	}
	if r.demote(t); !alive(r.pid) || !r.survivesCleanUp(t) {
		t.Errorf("the standby lives: %t; a clean-up has to spare it, too", alive(r.pid))
	}
}

func TestRoleOfAPrimaryIsTakenOver(t *testing.T) {
	r := newReplica(t, "touch @DIR@/promoted; exit 1", demotes, "")
	r.write(t, "is", "MASTER\n")
	if start(t, r.role); r.has("promoted") || !alive(r.pid) {
		t.Error("a primary was promoted again, or restarted")
	}
}

func TestRoleThatIsNotDemotedIsKilled(t *testing.T) {
	for name, c := range map[string]struct{ demote, role string }{
		"the command fails":      {"exit 1", ""},
		"the command hangs":      {"exec sleep 60", ""},
		"the command lies":       {"true", ""},
		"the check fails":        {demotes + "; touch @DIR@/broken", "test -e @DIR@/broken && exit 1"},
		"the check says nothing": {demotes + "; touch @DIR@/broken", "test -e @DIR@/broken && exit 0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newReplica(t, promotes, c.demote, c.role)
			start(t, r.role)
			guard.NewSet(r.role).Tune([]guard.Config{{Name: "db", StopTimeout: time.Second}})
			if r.demote(t); alive(r.pid) || r.has("orderly") {
				t.Errorf("the service lives: %t; it was stopped in order: %t", alive(r.pid), r.has("orderly"))
			}
		})
	}
}

// The service's own guard must not take that stop for a failure, and starts it again.
func TestRoleWithoutDemoteStopsTheService(t *testing.T) {
	r := newReplica(t, promotes, "", "")
	start(t, r.role)
	if r.demote(t); alive(r.pid) || !r.has("orderly") {
		t.Errorf("the service lives: %t; it was stopped in order: %t", alive(r.pid), r.has("orderly"))
	}
	watching, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := r.service.Watch(watching); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the demotion counts as a failure: %v", err)
	}
	start(t, r.role)
	want(t, r.service, guard.Running)
}

// A promotion may take effect after its command was killed, so a check that still says "standby" proves nothing.
func TestRoleIsStoppedAfterAnInterruptedPromotion(t *testing.T) {
	r := newReplica(t, "touch @DIR@/begun; exec sleep 60", demotes, "")
	failed := make(chan error)
	go func() { failed <- r.role.Start(t.Context(), nil) }()
	await.That(t, "the promotion has begun", func() bool { return r.has("begun") })
	if r.demote(t); alive(r.pid) {
		t.Error("the service lives, and may still become a primary")
	}
	if err := <-failed; err == nil {
		t.Error("the promotion has succeeded")
	}
}

func TestRoleSaysWhyItWasNotPromoted(t *testing.T) {
	for promote, why := range map[string]string{
		"echo solovip-error: full; echo x; exit 3": "its promote command has failed (exit status 3: full)",
		"echo no space left >&2; exit 3":           "its promote command has failed (exit status 3, after printing \u201cno space left",
		"true":                                     "the role has not changed, and start_timeout (2.0 s) has expired",
	} {
		r := newReplica(t, promote, demotes, "")
		if promote == "true" {
			guard.NewSet(r.role).Tune([]guard.Config{{Name: "db", StartTimeout: 2 * time.Second}})
		}
		if err := r.role.Start(t.Context(), nil); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q: %v, want %q", promote, err, why)
		}
	}
}

func TestRoleIsWatched(t *testing.T) {
	for is, why := range map[string]string{"standby": "no longer a primary", "starting": "2 failed checks in a row"} {
		r := newReplica(t, promotes, demotes, "")
		start(t, r.role)
		r.write(t, "is", is)
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		if err := r.role.Watch(ctx); !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %q", is, err, why)
		}
		cancel()
	}
}

// A warning is no failure, and ends with the first answer that lacks it. What other programs call a warning is none.
func TestRoleWarns(t *testing.T) {
	t.Parallel()
	r := newReplica(t, promotes, demotes, "echo 'warning: of perl'; cat @DIR@/says 2>/dev/null")
	set := guard.NewSet(r.role)
	r.write(t, "says", "solovip-warning: replay is paused\nsolovip-remedy: resume it\n")
	start(t, r.role)
	if got, want := set.Warnings(), []guard.Warning{{Guard: "db", Text: "replay is paused", Remedy: "resume it"}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	r.write(t, "says", "")
	if want(t, r.role, guard.Running); len(set.Warnings()) > 0 {
		t.Errorf("%v is left", set.Warnings())
	}
}

func TestCallerLimitsAPromotionWithoutATimeout(t *testing.T) {
	for _, timeout := range []time.Duration{guard.NoLimit, time.Minute} {
		r := newReplica(t, promotes, demotes, "")
		var doubts []error
		role, err := guard.NewRole(guard.Config{
			Name: "db", RunDir: r.dir, Start: script(t, r.dir, "unused", "false"), StartTimeout: timeout,
			Stateful: guard.Stateful{Promote: script(t, r.dir, "raise", promotes), Role: script(t, r.dir, "ask", "cat @DIR@/is")},
			Doubted:  func(err error) { doubts = append(doubts, err) },
		}, r.service)
		if err != nil {
			t.Fatal(err)
		}
		start(t, role)
		told := slices.EqualFunc(doubts, []error{guard.ErrPromoting, nil}, errors.Is)
		if told != (timeout == guard.NoLimit) {
			t.Errorf("with the timeout %v the caller is told %v", timeout, doubts)
		}
	}
}
