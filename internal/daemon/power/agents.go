package power

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/agent"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/node"
)

// Agents runs the fence agents beside the daemon's loop.
type Agents struct {
	bg     *background.Group
	claims *executor.Claims
}

// NewAgents returns the Agents of the present settings.
func NewAgents(bg *background.Group, claims *executor.Claims) Agents { return Agents{bg, claims} }

// maxShotJitter bounds the random part of the wait before a shot. It is well below the head start.
const maxShotJitter = time.Second

// ShotJitter returns the random wait that this run adds before each shot.
func ShotJitter(cfg *config.Config) time.Duration {
	if len(cfg.Fencing.Agents) == 0 {
		return 0
	}
	return rand.N(maxShotJitter)
}

// of returns the fence agents that can switch a peer off, in the order in which to try them.
func (f Agents) of(peer string) []*agent.Agent {
	var all []*agent.Agent
	for _, a := range f.claims.Settings().Config.Fencing.Agents {
		if a.Node == "" || a.Node == peer {
			all = append(all, newAgent(a, peer))
		}
	}
	return all
}

func newAgent(a config.Agent, peer string) *agent.Agent {
	cfg := agent.Config{Program: a.Name, Target: peer, Reboot: a.Reboot, Retries: a.Retries, Timeout: a.Timeout, Verify: a.Verify}
	for _, p := range a.Parameters {
		cfg.Parameters = append(cfg.Parameters, agent.Parameter{Key: p.Key, Value: p.Value})
	}
	return agent.New(cfg)
}

// errNoAgent is returned if no fence agent is configured for a node.
var errNoAgent = errors.New("no fence agent is configured for the node that has to be switched off")

// Shoot switches a peer off, beside the loop. It tries the agents in turn until one confirms that the peer is off.
func (f Agents) Shoot(a node.ShootPeer) {
	agents := f.of(a.Peer)
	f.bg.Go(func() {
		err := errNoAgent
		for _, one := range agents {
			if err = one.Off(f.bg.Ctx); err == nil {
				break
			}
			f.bg.Limited.Error("a fence agent could not switch a node off", "node", a.Peer, "agent", one.Program(), "err", err)
		}
		f.bg.Post(node.PeerShot{Peer: a.Peer, Err: err})
	})
}

// AskPower asks the fence agents, beside the loop, whether a peer is switched off. An agent that fails says nothing.
func (f Agents) AskPower(peer string) {
	agents := f.of(peer)
	f.bg.Go(func() {
		off := slices.ContainsFunc(agents, func(one *agent.Agent) bool {
			state, err := one.Status(f.bg.Ctx)
			if err != nil {
				f.bg.Limited.Warn("a fence agent could not determine whether a node is powered off",
					"node", peer, "agent", one.Program(), "err", err)
			}
			return state == agent.Off
		})
		f.bg.Post(node.PeerPower{Peer: peer, Off: off})
	})
}

// Check tests each fence agent at the start, so that a broken one is noticed before it is needed.
func (f Agents) Check() {
	s := f.claims.Settings()
	peers, _ := s.Node.Members.Others(s.Node.Name)
	agents := map[string][]*agent.Agent{}
	for _, peer := range peers {
		if agents[peer] = f.of(peer); len(agents[peer]) == 0 && len(s.Config.Fencing.Agents) > 0 {
			f.bg.Log.Warn("no fence agent is configured for one of the other nodes, so that node cannot be switched off",
				"node", peer)
		}
	}
	f.bg.Go(func() {
		for _, peer := range peers { // in turn: a power switch may allow only one session
			f.check(f.bg.Ctx, peer, agents[peer])
		}
	})
}

func (f Agents) check(ctx context.Context, peer string, agents []*agent.Agent) {
	for _, one := range agents {
		err := one.Check(ctx)
		if err == nil {
			var state agent.State
			if state, err = one.Status(ctx); err == nil && state == agent.Off {
				err = fmt.Errorf("the fence agent reports the node's power status as %v", state)
			}
		}
		if err != nil {
			f.bg.Log.Warn("a fence agent is unusable", "node", peer, "agent", one.Program(), "err", err)
			continue
		}
		f.bg.Log.Info("a fence agent was tested and is responding", "node", peer, "agent", one.Program())
	}
}
