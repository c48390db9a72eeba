package guarding

import (
	"context"
	"sync"

	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node"
)

// services holds the guarded services of one claim. The set "only" has those that run only on the holder (run_on master), and the set
// "always" has those that run on every node.
type services struct {
	only, always *guard.Set
	generation   executor.Generation // of the claim; zero if the claim has not begun, so that results are dropped
	surveyed     chan struct{}       // wakes reportSurveys

	mu          sync.Mutex                       // guards the fields below
	err         error                            // why a service could not be set up; if set, none can be started
	turn        int                              // counts the starts and stops of the services in only
	off         bool                             // the services in only are stopped, as far as this node knows
	up          bool                             // all services in only have been started
	turned      chan struct{}                    // closed and replaced when turn grows
	endRejoin   context.CancelFunc               // kills the last rejoin command
	stopLooking context.CancelFunc               // stops lookForStrays
	cancel      map[bool]context.CancelCauseFunc // by kind (true for always): cancels a start and the monitoring after it
	stops       map[bool]*orderlyStop            // by kind: the orderly stop that is under way
}

// orderlyStop is a stop during which the node still has permission, so that the services may take their time.
type orderlyStop struct {
	hurry context.CancelFunc // kills the services that have a kill_timeout
	cut   context.CancelFunc // kills all services
}

// broken returns why a service could not be set up, or nil if all were.
func (g *services) broken() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}

// close stops monitoring the services, but leaves the services as they are.
func (g *services) close() {
	g.mu.Lock()
	for _, cancel := range g.cancel {
		cancel(nil)
	}
	if g.stopLooking != nil {
		g.stopLooking()
	}
	if g.endRejoin != nil {
		g.endRejoin()
	}
	g.mu.Unlock()
	g.only.Close()
	g.always.Close()
}

func (g *services) kind(always bool) *guard.Set {
	if always {
		return g.always
	}
	return g.only
}

// stopper returns the function that carries out the stop. An orderly stop is registered at once, so that [Guards.Hurry] also affects a stop
// that is still queued. If a.After is set, the stop is part of a restart on the holder, and the services with before_address are spared.
func (g *services) stopper(a node.StopGuards) func(context.Context) error {
	set, spared := g.kind(a.Always), guard.NewSet()
	if a.After {
		set, spared = set.Where((*guard.Guard).Early, false), set.Where((*guard.Guard).Early, true)
	}
	switch {
	case a.Kill:
		return set.BeginKill()
	case !a.Permitted:
		return set.Stop
	}
	lasts, cut := context.WithCancel(context.Background())
	permitted, hurry := context.WithCancel(lasts)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stops[a.Always] = &orderlyStop{hurry: hurry, cut: cut}
	return func(ctx context.Context) error {
		defer context.AfterFunc(ctx, cut)()
		defer cut()
		// If the permission ends, the spared services are killed now too, because the next holder waits only for the time of one kill.
		// Their own stop follows later, and verifies the result.
		defer context.AfterFunc(permitted, func() { _ = spared.Kill(ctx) })()
		err := set.StopWhile(lasts, permitted)
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.stops, a.Always)
		return err
	}
}

// turns records that the services are being started or stopped, and returns the number of that turn. The services in always do not count.
func (g *services) turns(always bool) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !always {
		g.turn, g.off, g.up = g.turn+1, false, false
		close(g.turned)
		g.turned = make(chan struct{})
	}
	return g.turn
}

// noteUp records that the start with this number has started all services in only.
func (g *services) noteUp(turn int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.up = g.up || g.turn == turn
}
