package notify

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// Scripts is the [executor.Resource] for an address that notify scripts move, for example through a cloud's API. A claim is assumed to have
// such an address if it has notify scripts but no VIP of its own, in mode lease or quorum. The old holder's scripts must then have finished
// before those of the next holder begin.
type Scripts struct {
	executor.Untimed
	Stopping bool // the daemon is stopping, so the scripts get STOP instead of BACKUP

	claims   *executor.Claims
	leaving  []string           // the claims that are being released in this step
	waiting  map[string]bool    // claims whose scripts have not ended yet
	early    map[string]string  // by lane: the state whose scripts AwaitScripts has run ahead of the node
	holdings map[string]*tenure // by claim
}

// Acquire does nothing, because the scripts for MASTER run when the node reports that state.
func (*Scripts) Acquire(*executor.Claim) error { return nil }

// Release arranges for any scripts for MASTER that are still running to be killed when the claim's last permission expires.
func (w *Scripts) Release(c *executor.Claim) error {
	if t := w.holdings[c.Name]; t != nil {
		time.AfterFunc(c.Until.Sub(boottime.Now()), t.end)
		delete(w.holdings, c.Name)
	}
	return nil
}

// Verify returns [executor.ErrPending] if scripts may move an address of the claim. [Notifier.AwaitScripts] then completes the release.
func (w *Scripts) Verify(c *executor.Claim) error {
	if !w.move(c) {
		return nil
	}
	w.leaving = append(w.leaving, c.Name)
	return executor.ErrPending
}

// KernelEnds returns false, because the kernel cannot take back an address that a script has moved.
func (*Scripts) KernelEnds() bool { return false }

// Ended records that the node has been told that the claim's release is complete.
func (w *Scripts) Ended(claim string) { delete(w.waiting, claim) }

// move reports whether notify scripts may move an address of the claim.
func (w *Scripts) move(c *executor.Claim) bool {
	mode, set := w.claims.Settings().Node.Mode, c.Settings
	return (mode == arbiter.ModeLease || mode == arbiter.ModeQuorum) && len(set.Addresses) == 0 &&
		(hasScripts(set.Scripts.Notify()) || slices.ContainsFunc(set.Instances, func(name string) bool { return hasScripts(c.Instance(name).Scripts.Notify()) }))
}

// tenure is one period in which this node holds a claim. Its scripts for MASTER must not outlast it, or they would move the address to a
// node that has no permission.
type tenure struct {
	ctx context.Context //nolint:containedctx // ends with the tenure
	end context.CancelFunc
}

// holding returns the current tenure of a claim, and begins one if there is none.
func (w *Scripts) holding(claim string) *tenure {
	if w.holdings[claim] == nil {
		ctx, end := context.WithCancel(context.Background())
		w.holdings[claim] = &tenure{ctx, end}
	}
	return w.holdings[claim]
}

// runs returns a function like s.Run, which kills the script when the tenure ends, and does not start the script afterwards.
func (t *tenure) runs(s script.Script) func(context.Context, time.Duration) error {
	s.Bound = true
	return func(lane context.Context, limit time.Duration) error {
		ctx, cancel := context.WithCancel(t.ctx)
		defer cancel()
		defer context.AfterFunc(lane, cancel)()
		err := s.Run(ctx, limit)
		if err != nil && t.ctx.Err() != nil {
			return fmt.Errorf("%s: killed, because this node's permission to hold the VIP has expired", s.Args[0])
		}
		return err
	}
}

func hasScripts(n config.Notify) bool {
	return len(n.Master.Args)+len(n.Backup.Args)+len(n.Fault.Args)+len(n.Stop.Args)+len(n.Any.Args) > 0
}

// AwaitScripts waits in the background for the scripts of the claims that are being released in this step. Then it tells the node that
// nothing of such a claim is left on this host.
//
// If the state is still MASTER, the node would report the next state only after the release, which is too late for the script that gives
// the address up. So the scripts for BACKUP or STOP are run now.
func (n *Notifier) AwaitScripts(of *node.Node) {
	if len(n.Scripts.leaving) == 0 {
		return
	}
	for _, c := range of.Snapshot(boottime.Now()).Claims {
		if !slices.Contains(n.Scripts.leaving, c.Name) || n.Scripts.waiting[c.Name] { // the node asks again every second
			continue
		}
		n.Scripts.waiting[c.Name] = true
		told := slices.DeleteFunc(lastStates(c), func(a node.Notify) bool { return !hasScripts(n.scriptsOf(a)) })
		generation := n.claims.Claim(c.Name).Generation
		var left atomic.Int32
		left.Store(int32(len(told)))
		for _, a := range told {
			if a.State == "MASTER" {
				if a.State = "BACKUP"; n.Scripts.Stopping {
					a.State = "STOP"
				}
				n.Scripts.early[notifyLane(a)] = a.State
				set := n.scriptsOf(a)
				n.runScripts(n.claimOf(a), a, set, notifyCommand(set, a.State))
			}
			ended := func() {
				if left.Add(-1) == 0 {
					n.bg.PostResult(generation, node.AddressesDone{Claim: c.Name})
				}
			}
			if !n.bg.Lanes.Run(notifyLane(a), func(context.Context) { ended() }) {
				go ended() // the lane is full, so its scripts hang and are not waited for
			}
		}
	}
	n.Scripts.leaving = nil
}

// lastStates returns the current state of each of a claim's instances, and of the claim itself as a sync group, even if it is not one.
func lastStates(c status.Claim) []node.Notify {
	all := []node.Notify{{Name: c.Name, Group: true, State: c.State, Token: c.Token}}
	for _, in := range c.Instances {
		all = append(all, node.Notify{Name: in.Name, State: in.State, Priority: in.Priority, Token: c.Token})
	}
	return all
}

// ranEarly reports whether AwaitScripts has already run the scripts for this state.
func (w *Scripts) ranEarly(a node.Notify) bool {
	state, ran := w.early[notifyLane(a)]
	delete(w.early, notifyLane(a))
	return ran && state == a.State
}
