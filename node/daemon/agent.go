package daemon

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/agent"
	"github.com/solovip/solovip/node"
)

// maxShotJitter bounds the random part of the wait before a shot. It is well below the head start.
const maxShotJitter = time.Second

// shotJitter returns the random wait that this run adds before each shot.
func shotJitter(cfg *config.Config) time.Duration {
	if len(cfg.Fencing.Agents) == 0 {
		return 0
	}
	return rand.N(maxShotJitter)
}

// agents returns the fence agents that can switch a peer off, in the order in which to try them.
func (d *daemon) agents(peer string) []*agent.Agent {
	var all []*agent.Agent
	for _, a := range d.settings.Config.Fencing.Agents {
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
var errNoAgent = errors.New("no agent block applies to this node")

// shoot switches a peer off, beside the loop. It tries the agents in turn until one confirms that the peer is off.
func (d *daemon) shoot(a node.ShootPeer) {
	agents := d.agents(a.Peer)
	d.work.Go(func() error {
		err := errNoAgent
		for _, one := range agents {
			if err = one.Off(d.workCtx); err == nil {
				break
			}
			d.often.Error("a fence agent could not switch a node off", "node", a.Peer, "agent", one.Program(), "err", err)
		}
		d.post(node.PeerShot{Peer: a.Peer, Err: err})
		return nil
	})
}

// askPower asks the fence agents, beside the loop, whether a peer is switched off. An agent that fails says nothing.
func askPower(d *daemon, peer string) {
	agents := d.agents(peer)
	d.work.Go(func() error {
		off := slices.ContainsFunc(agents, func(one *agent.Agent) bool {
			state, err := one.Status(d.workCtx)
			if err != nil {
				d.often.Warn("a fence agent cannot say whether a node is off", "node", peer, "agent", one.Program(), "err", err)
			}
			return state == agent.Off
		})
		d.post(node.PeerPower{Peer: peer, Off: off})
		return nil
	})
}

// checkAgents tests each fence agent at the start, so that a broken one is noticed before it is needed.
func (d *daemon) checkAgents(ctx context.Context) error {
	peers, _ := d.settings.Node.Members.Others(d.settings.Node.Name)
	for _, peer := range peers {
		agents := d.agents(peer)
		if len(agents) == 0 && len(d.settings.Config.Fencing.Agents) > 0 {
			d.log.Warn("no fence agent can switch this node off", "node", peer)
		}
		for _, one := range agents {
			err := one.Check(ctx)
			if err == nil {
				var state agent.State
				if state, err = one.Status(ctx); err == nil && state == agent.Off {
					err = fmt.Errorf("its status is %v", state)
				}
			}
			if err != nil {
				d.log.Warn("a fence agent is not fit for use", "node", peer, "agent", one.Program(), "err", err)
				continue
			}
			d.log.Info("a fence agent answers", "node", peer, "agent", one.Program())
		}
	}
	return nil
}
