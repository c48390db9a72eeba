package member

import (
	"context"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/script"
)

// The alert command runs only during an incident. If its program has been deleted, the operator should learn that beforehand, so this file
// checks regularly whether the program could be started.

// programEvery is how often the program is looked at.
const programEvery = 5 * time.Second

func (a *Alerts) watchProgram(ctx context.Context) {
	var (
		watch   script.Watch
		watched script.Target
	)
	for pause := alertEvery; wait.Pause(ctx, pause); {
		pause = programEvery
		command := a.command.Load()
		if command == nil || command.relay != nil {
			a.flaw.Store(nil)
			continue
		}
		if target := script.TargetOf(command.Args, command.User); target != watched {
			watch, watched = script.Watch{}, target
		}
		watch.Look(script.NewRound(), watched)
		if watch.Suspicious() {
			pause = alertEvery
		}
		if flaw := watch.Flaw(); flaw.Why != "" {
			a.flaw.Store(&flaw.Why)
		} else {
			a.flaw.Store(nil)
		}
	}
}

// warnings returns a warning if the alert command could not be started now. That does not make the cluster degraded, because no failover
// depends on the command.
func (a *Alerts) warnings() []health.Problem {
	why := a.flaw.Load()
	if why == nil {
		return nil
	}
	return []health.Problem{{
		Kind: health.Unwatched, Level: health.OK, About: "alert",
		Text: "the alert command cannot be run, because " + *why + ", so this host could not report an incident",
		Next: "repair or reinstall the program of the alert line in the cluster block",
	}}
}
