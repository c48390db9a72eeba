package notify

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/internal/script"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// Scripts is the [executor.Resource] for an address that notify scripts move, for example by a cloud's API. That may be so where permissions
// expire and a claim has no address of its own. The scripts of the former holder have to end before those of the next one begin.
type Scripts struct {
	executor.Untimed
	Stopping bool // the daemon is being stopped, which is told as STOP

	claims   *executor.Claims
	leaving  []string           // claims that are let go in this step
	waiting  map[string]bool    // claims whose scripts have not ended yet
	early    map[string]string  // by kind and name: the state whose scripts have run before the node tells it
	holdings map[string]*tenure // by claim
}

// Acquire does nothing: the scripts for MASTER run when the node tells that state.
func (*Scripts) Acquire(*executor.Claim) error { return nil }

// Release kills the scripts for MASTER at the instant up to which the claim was last permitted.
func (w *Scripts) Release(c *executor.Claim) error {
	if t := w.holdings[c.Name]; t != nil {
		time.AfterFunc(c.Until.Sub(boottime.Now()), t.end)
		delete(w.holdings, c.Name)
	}
	return nil
}

// Verify leaves the end of the release to [Notifier.AwaitScripts], if scripts may move an address of the claim.
func (w *Scripts) Verify(c *executor.Claim) error {
	if !w.move(c) {
		return nil
	}
	w.leaving = append(w.leaving, c.Name)
	return executor.ErrPending
}

// KernelEnds is false: the kernel cannot reach what a script has moved.
func (*Scripts) KernelEnds() bool { return false }

// Ended notes that the node is told of the end of a release.
func (w *Scripts) Ended(claim string) { delete(w.waiting, claim) }

// move reports whether notify scripts may move an address of the claim.
func (w *Scripts) move(c *executor.Claim) bool {
	mode, set := w.claims.Settings().Node.Mode, c.Settings
	return (mode == arbiter.ModeLease || mode == arbiter.ModeQuorum) && len(set.Addresses) == 0 &&
		(hasScripts(set.Scripts.Notify()) || slices.ContainsFunc(set.Instances, func(name string) bool { return hasScripts(c.Instance(name).Scripts.Notify()) }))
}

// tenure is one holding of a claim. Its scripts for MASTER must not outlast it: they would move the address to a node
// that has no permission.
type tenure struct {
	ctx context.Context //nolint:containedctx // ends with the holding
	end context.CancelFunc
}

// holding returns the present holding of a claim.
func (w *Scripts) holding(claim string) *tenure {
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
			return fmt.Errorf("%s: killed, because this node's permission to hold the VIP has expired", s.Args[0])
		}
		return err
	}
}

func hasScripts(n config.Notify) bool {
	return len(n.Master.Args)+len(n.Backup.Args)+len(n.Fault.Args)+len(n.Stop.Args)+len(n.Any.Args) > 0
}

// AwaitScripts lets the scripts of the claims that this step lets go run to their end, and then tells the node that nothing of
// the claim is on this host any more. While it is MASTER the node tells the next state only after the release, so that state's
// scripts run now.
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
				go ended() // the lane is full: nobody waits for scripts that hang
			}
		}
	}
	n.Scripts.leaving = nil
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
func (w *Scripts) ranEarly(a node.Notify) bool {
	state, ran := w.early[notifyLane(a)]
	delete(w.early, notifyLane(a))
	return ran && state == a.State
}
