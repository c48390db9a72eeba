package power

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/fencing/agent"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/diagnose"
)

// Agents runs the fence agents in the background, and tests them. Only the daemon's loop may call its methods.
type Agents struct {
	bg       *background.Group
	claims   *executor.Claims
	sessions sessions
	tester   *tester // nil if there are no agents
}

// NewAgents returns an Agents that uses the fence agents of the current settings.
func NewAgents(bg *background.Group, claims *executor.Claims) *Agents {
	return &Agents{bg: bg, claims: claims}
}

// maxShotJitter is the upper limit of the random wait before a shot. Two nodes that lose contact may each try to switch the other off, so
// one of them first waits for the agent's `delay`, which is 5 s by default. The random wait is well below that, so that it does not
// change which node shoots first.
const maxShotJitter = time.Second

// ShotJitter picks the random time that this run of the daemon waits before each shot, in addition to any configured delay.
func ShotJitter(cfg *config.Config) time.Duration {
	if len(cfg.Fencing.Agents) == 0 {
		return 0
	}
	return rand.N(maxShotJitter)
}

// blocksFor returns the fence agents that can switch a peer off, in the order in which to try them.
func blocksFor(fencing config.Fencing, peer string) []config.Agent {
	return slices.DeleteFunc(slices.Clone(fencing.Agents), func(a config.Agent) bool { return a.Node != "" && a.Node != peer })
}

func (f *Agents) of(peer string) []*agent.Agent {
	var all []*agent.Agent
	for _, a := range blocksFor(f.claims.Settings().Config.Fencing, peer) {
		all = append(all, newAgent(a, peer))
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

// Shoot switches a peer off in the background, and sends the result to the daemon's loop. It tries the agents in turn until one confirms
// that the peer is off.
func (f *Agents) Shoot(a node.ShootPeer) {
	agents := f.of(a.Peer)
	f.use(func() {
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

// AskPower asks the fence agents in the background whether a peer is switched off, and sends the result to the daemon's loop. If an
// agent fails, that does not count as an answer that the peer is off.
func (f *Agents) AskPower(peer string) {
	agents := f.of(peer)
	f.use(func() {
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

// use runs do in the background. Meanwhile, the periodic tests of the agents do not access the power switches.
func (f *Agents) use(do func()) {
	f.bg.Go(func() { f.sessions.use(do) })
}

// Configure starts or updates the periodic tests, so that they cover the agents of the current settings.
func (f *Agents) Configure() {
	s := f.claims.Settings()
	if !s.Node.Agents { // a reload cannot switch fence agents on or off
		return
	}
	peers, _ := s.Node.Members.Others(s.Node.Name)
	for _, peer := range peers {
		if len(blocksFor(s.Config.Fencing, peer)) == 0 {
			f.bg.Log.Warn("no fence agent is configured for one of the other nodes, so that node cannot be switched off",
				"node", peer)
		}
	}
	if f.tester == nil {
		report := func(all []diagnose.FenceAgent) { f.bg.Post(node.FenceAgentsTested{Agents: all}) }
		t := &tester{log: f.bg.Log, report: report, ask: askAgent, sessions: &f.sessions, wake: make(chan struct{}, 1)}
		f.bg.Go(func() { t.run(f.bg.Ctx) })
		f.tester = t
	}
	f.tester.replan(planOf(s.Config.Fencing, peers))
}

// Note takes the report that this node last sent to its peers, and tells the tester (see tester.go) whether the node holds all VIPs. Such a
// node has nothing to take over and needs no fence agent, so the tester does not repeat a test that has passed.
func (f *Agents) Note(r arbiter.Report) {
	if f.tester != nil {
		f.tester.noteHolding(!slices.ContainsFunc(r.Claims, func(c arbiter.ClaimReport) bool { return !c.Holds }))
	}
}
