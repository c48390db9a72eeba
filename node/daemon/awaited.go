package daemon

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// awaited are the notify scripts that the release of a claim waits for. Where permissions expire and a claim has no address,
// its scripts may move one by a cloud's API. So those of the former holder have to end before those of the next one begin.
type awaited struct {
	leaving  []string           // claims that are let go in this step
	waiting  map[string]bool    // claims whose scripts have not ended yet
	early    map[string]string  // by kind and name: the state whose scripts have run before the node tells it
	stopping bool               // the daemon is being stopped, which is told as STOP
	holdings map[string]*tenure // by claim
}

// tenure is one holding of a claim. Its scripts for MASTER must not outlast it: they would move the address to a node
// that has no permission.
type tenure struct {
	ctx context.Context //nolint:containedctx // ends with the holding
	end context.CancelFunc
}

// holding returns the present holding of a claim.
func (w *awaited) holding(claim string) *tenure {
	if w.holdings[claim] == nil {
		ctx, end := context.WithCancel(context.Background())
		w.holdings[claim] = &tenure{ctx, end}
	}
	return w.holdings[claim]
}

// runs returns a function like s.Run, which kills the script at the end of the holding, and does not start it afterwards.
func (t *tenure) runs(s script.Script) func(context.Context, time.Duration) error {
	s.Bound = true
	return func(lane context.Context, limit time.Duration) error {
		ctx, cancel := context.WithCancel(t.ctx)
		defer cancel()
		defer context.AfterFunc(lane, cancel)()
		err := s.Run(ctx, limit)
		if err != nil && t.ctx.Err() != nil {
			return fmt.Errorf("%s: killed, because the permission has ended", s.Args[0])
		}
		return err
	}
}

// letGo ends the holding of a claim at the instant up to which it was last permitted.
func (w *awaited) letGo(claim string, until time.Time) {
	if t := w.holdings[claim]; t != nil {
		time.AfterFunc(until.Sub(boottime.Now()), t.end)
		delete(w.holdings, claim)
	}
}

// claimOf returns the name of the claim that a notification is about.
func (d *daemon) claimOf(a node.Notify) string {
	if in, known := d.settings.Instances[a.Name]; known && !a.Group {
		return in.Claim
	}
	return a.Name
}

// movedByScripts reports whether notify scripts may move an address of the claim.
func (d *daemon) movedByScripts(claim string) bool {
	mode, set := d.settings.Node.Mode, d.claim(claim)
	return (mode == arbiter.ModeLease || mode == arbiter.ModeQuorum) && len(set.Addresses) == 0 &&
		(hasScripts(set.Scripts.Notify()) || slices.ContainsFunc(set.Instances, func(name string) bool { return hasScripts(d.instance(name).Scripts.Notify()) }))
}

func hasScripts(n config.Notify) bool {
	return len(n.Master.Args)+len(n.Backup.Args)+len(n.Fault.Args)+len(n.Stop.Args)+len(n.Any.Args) > 0
}

// awaitScripts lets the scripts of the claims that this step lets go run to their end, and then tells the node that nothing of
// the claim is on this host any more. While it is MASTER the node tells the next state only after the release, so that state's
// scripts run now.
func (d *daemon) awaitScripts() {
	if len(d.awaited.leaving) == 0 {
		return
	}
	for _, c := range d.node.Snapshot(boottime.Now()).Claims {
		if !slices.Contains(d.awaited.leaving, c.Name) || d.awaited.waiting[c.Name] { // the node asks again every second
			continue
		}
		d.awaited.waiting[c.Name] = true
		told := slices.DeleteFunc(lastStates(c), func(a node.Notify) bool { return !hasScripts(d.scriptsOf(a)) })
		var left atomic.Int32
		left.Store(int32(len(told)))
		for _, a := range told {
			if a.State == "MASTER" {
				if a.State = "BACKUP"; d.awaited.stopping {
					a.State = "STOP"
				}
				d.awaited.early[notifyLane(a)] = a.State
				set := d.scriptsOf(a)
				d.runScripts(a, set, notifyCommand(set, a.State))
			}
			ended := func() {
				if left.Add(-1) == 0 {
					d.post(node.AddressesDone{Claim: c.Name})
				}
			}
			if !d.lanes.Run(notifyLane(a), func(context.Context) { ended() }) {
				go ended() // the lane is full: nobody waits for scripts that hang
			}
		}
	}
	d.awaited.leaving = nil
}

// lastStates returns what was last told of a claim's instances, and of the claim as a sync group, whether it is one or not.
func lastStates(c status.Claim) []node.Notify {
	all := []node.Notify{{Name: c.Name, Group: true, State: c.State, Token: c.Token}}
	for _, in := range c.Instances {
		all = append(all, node.Notify{Name: in.Name, State: in.State, Priority: in.Priority, Token: c.Token})
	}
	return all
}

// ranEarly reports whether the scripts for this state have run already, when the claim was let go.
func (w *awaited) ranEarly(a node.Notify) bool {
	state, ran := w.early[notifyLane(a)]
	delete(w.early, notifyLane(a))
	return ran && state == a.State
}
