package hostcheck

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/daemon/services/guarding"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node/diagnose"
)

func TestWhenALaterGuardsProgramCountsAsMissing(t *testing.T) {
	stopped, running, changing := guarding.Phase{Stopped: true}, guarding.Phase{Running: true}, guarding.Phase{}
	for name, c := range map[string]struct {
		present, missing guarding.Phase // when the program is there, and when it is not
		counts           bool
	}{
		"deleted on a backup":             {stopped, stopped, true},
		"deleted on the holder":           {running, running, true},
		"unmounted after a handover":      {running, stopped, false},
		"unmounted during a slow stop":    {changing, changing, false},
		"seen only before the stop ended": {changing, stopped, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			program := filepath.Join(t.TempDir(), "start")
			if err := os.Symlink("/bin/true", program); err != nil {
				t.Fatal(err)
			}
			uses := usesOfGuard(config.Guard{Name: "web", Protects: "VI_1", Start: reading.Command{Args: []string{program}}}, false)
			phase := c.present
			phaseOf := func(string) guarding.Phase { return phase }
			w := newProgramWatch(uses, phaseOf, nil)
			w.look(w.targets)
			phase = c.missing
			if err := os.Remove(program); err != nil {
				t.Fatal(err)
			}
			w.look(w.targets)
			<-time.After(script.Patience)
			for _, when := range []string{"before a reload", "after a reload"} {
				w.look(w.targets)
				w = newProgramWatch(uses, phaseOf, w)
				var found diagnose.Causes
				w.report(&found)
				if counts := len(found.GuardPrograms) > 0; counts != c.counts {
					t.Errorf("%s, %s: found %+v", name, when, found.GuardPrograms)
				}
			}
		})
	}
}

func TestOnlyProgramsOfATakeoverSpoilIt(t *testing.T) {
	command := reading.Command{Args: []string{"/bin/true"}}
	plain := config.Guard{Start: command, StopCmd: command, Status: command, Health: command}
	always, roles := plain, plain
	always.Always = true
	roles.Stateful = config.Stateful{Promote: command, Demote: command, Role: command, Rejoin: command}
	for want, g := range map[string]config.Guard{"start status health ": plain, "": always, "health promote role ": roles} {
		got := ""
		for _, use := range usesOfGuard(g, true) {
			if use.onTakeover {
				got += use.keyword + " "
			}
		}
		if got != want {
			t.Errorf("a takeover needs %q, want %q", got, want)
		}
	}
}

func TestAProgramOnAHungDiskIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		use := programUse{target: script.Target{Program: "/nfs/master"}, claim: "VI_1", onTakeover: true}
		w := newProgramWatch([]programUse{use}, nil, nil)
		w.lookedAt, w.since = use.target, time.Now()
		for _, want := range []int{0, 1} {
			var found diagnose.Causes
			w.report(&found)
			if len(found.UnrunnableOnTakeover) != want {
				t.Errorf("after %v: found %+v", time.Since(w.since), found.UnrunnableOnTakeover)
			}
			<-time.After(script.Patience)
		}
	})
}
