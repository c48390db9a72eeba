package guarding

import (
	"context"
	"errors"

	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node"
)

// Rejoin runs a guard's rejoin command in the background. That command turns this node's server, such as a former primary database, into a
// replica of the holder. A later start of the service waits for the command, and a kill interrupts the command.
func (gs *Guards) Rejoin(a node.Rejoin) {
	g := gs.byClaim[a.Claim]
	ctx, cancel := context.WithCancel(gs.bg.Ctx)
	g.mu.Lock()
	g.endRejoin = cancel
	g.mu.Unlock()
	env := []string{"SOLOVIP_CLAIM=" + a.Claim, "SOLOVIP_HOLDER=" + a.Holder}
	if cluster := gs.claims.Settings().Config.Cluster; cluster != nil {
		for _, n := range cluster.Nodes {
			if n.Name == a.Holder {
				env = append(env, "SOLOVIP_HOLDER_ADDRESS="+n.Addr.String())
			}
		}
	}
	gs.bg.Lanes.Run(guardLane(a.Claim, true), func(context.Context) {
		defer cancel()
		err := errors.Join(errors.New("the rejoin command cannot be run, "+
			"because its guard has not been set up on this node"), g.broken())
		// A service with roles has a guard in both sets. The one in always controls the service itself, so it is preferred.
		for _, set := range []*guard.Set{g.always, g.only} {
			if one := set.Named(a.Guard); one != nil {
				err = one.Rejoin(ctx, env)
				break
			}
		}
		gs.bg.PostResult(g.generation, node.RejoinDone{Claim: a.Claim, Err: err})
	})
}
