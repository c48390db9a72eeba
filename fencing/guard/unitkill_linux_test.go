package guard

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// kill begins a kill, and returns its result.
func kill(t *testing.T, g *Guard) <-chan error {
	t.Helper()
	result := make(chan error, 1)
	go func() { result <- g.Kill(t.Context()) }()
	return result
}

func awaitEnd(t *testing.T, pid int) {
	t.Helper()
	await.That(t, fmt.Sprintf("process %d has ended", pid), func() bool { return !alive(pid) })
}

// The way to systemd hangs until the service has ended. Afterwards the stop is verified.
func TestAKillAsksNobody(t *testing.T) {
	if !withServices(t) {
		return
	}
	for _, tt := range []struct{ unit, name, how string }{
		{"simple.service", "simple", "running"},
		{"simple.service", "simple", "stopping"},
		{"umbrella.service", "part", "running"},
		{"umbrella.service", "part", "adopted"},
		{"part@a.service", "part", "adopted from an older release"},
		{"scoped.service", "scoped", "running"},
		{"remains.service", "remains", "running"},
	} {
		t.Run(tt.unit+" "+tt.how, func(t *testing.T) {
			var hangs, waits atomic.Bool
			patient, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			connect := func(ctx context.Context) (Units, error) {
				if hangs.Load() {
					waits.Store(true)
					<-patient.Done()
				}
				return dial(ctx)
			}
			g := unitGuardBy(t, connect, tt.unit)
			pid := startServing(t, g, tt.name)
			if tt.how == "adopted from an older release" {
				check(t, os.Remove(groupsOf(runFile(g.cfg.RunDir, g.name))))
			}
			var result <-chan error
			switch tt.how {
			case "running":
				hangs.Store(true)
				result = kill(t, g)
			case "stopping":
				var endPermission func()
				result, endPermission = stopSlowly(t, g, tt.name)
				hangs.Store(true)
				await.That(t, "the stop waits for systemd", waits.Load)
				endPermission()
			default:
				hangs.Store(true)
				left, err := Adopt(g.cfg.RunDir, nil, connect, nil)
				check(t, err)
				defer left[0].Close()
				result = kill(t, left[0])
			}
			awaitEnd(t, pid)
			giveUp()
			check(t, <-result)
		})
	}
}

// systemd stands still when the permission ends. Then it wakes and restarts the unit, but still does not answer.
func TestAKilledUnitStaysEmpty(t *testing.T) {
	if !withServices(t) {
		return
	}
	var mute atomic.Bool
	g := unitGuardBy(t, func(ctx context.Context) (Units, error) {
		if mute.Load() {
			return nil, errors.New("no answer")
		}
		return dial(ctx)
	}, "phoenix.service")
	pid := startServing(t, g, "phoenix")
	const freezer = "/sys/fs/cgroup/init.scope/cgroup.freeze"
	check(t, os.WriteFile(freezer, []byte("1"), 0))
	mute.Store(true)
	wantError(t, g.Kill(t.Context()), "cannot verify that the service has stopped")
	awaitEnd(t, pid)

	check(t, os.WriteFile(freezer, []byte("0"), 0))
	await.That(t, "three restarts have ended, and each was cleaned up", func() bool {
		text, _ := os.ReadFile("/run/phoenix.ends")
		return strings.Count(await.Seen(t, string(text)), "signal") > 3
	})
	mute.Store(false)
	check(t, g.Kill(t.Context()))
	check(t, exec.CommandContext(t.Context(), "/bin/sh", "-c", `rm /run/phoenix.pid; [ "$(systemctl show -P ActiveState phoenix)" = inactive ]`).Run())
	startServing(t, g, "phoenix")
}

// Only ExecStop= ends what a passive unit has done, so it runs while the cgroup is kept empty.
func TestAKillSparesTheStopCommand(t *testing.T) {
	if !withServices(t) {
		return
	}
	g := unitGuard(t, "remains.service")
	pid := startServing(t, g, "remains")
	note(t, "slow")
	result := kill(t, g)
	awaitEnd(t, pid)
	await.That(t, "ExecStop= runs", func() bool { return noted("undo.asked") })
	g.driver.(*unit).strike()
	check(t, os.Remove("/run/slow"))
	if check(t, <-result); !noted("undo.stopped") {
		t.Error("ExecStop= was killed")
	}
}
