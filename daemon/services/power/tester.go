package power

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/agent"
	"github.com/solovip/solovip/node/diagnose"
)

// A fence agent may be needed for the first time years after it was set up, when its password has long been changed. So the daemon asks
// each agent regularly for the power status of its node. That switches nothing.
//
// Power switches are fragile, and repeated wrong logins can lock an account. The tests therefore run one after another, and become rarer
// once a failure is confirmed. A node that holds all VIPs needs no agent, so it does not repeat a test that has passed. That also leaves
// a shared power switch free for the backup, which is the node that may have to use it.

const (
	// A failed test is repeated after confirmAfter and a random part of confirmSpread. The random part keeps two nodes that have collided
	// at one power switch from colliding again.
	confirmAfter  = 3 * time.Second
	confirmSpread = 4 * time.Second
	// confirmedAt is the number of failures in a row from which an agent counts as broken.
	confirmedAt = 2
	// The pause between two tests of a broken agent grows by one interval with each failure, up to maxIntervals.
	maxIntervals = 5
)

// plan says which agents to test, and how often.
type plan struct {
	interval time.Duration
	subjects []subject
}

// subject is one agent for one peer, with the results of its tests.
type subject struct {
	block config.Agent
	peer  string

	tested   time.Time // when the last test ended; zero if a test is due at once
	spread   time.Duration
	failures int // in a row
	power    agent.State
}

func planOf(fencing config.Fencing, peers []string) plan {
	p := plan{interval: fencing.AgentTestInterval}
	for _, peer := range peers {
		for _, block := range blocksFor(fencing, peer) {
			block.Pos = config.Agent{}.Pos // a block that has only moved in the file is the same agent
			p.subjects = append(p.subjects, subject{block: block, peer: peer})
		}
	}
	return p
}

// due returns when the agent has to be tested next.
func (s *subject) due(interval time.Duration) time.Time {
	switch {
	case s.failures == 0:
		return s.tested.Add(interval)
	case s.failures < confirmedAt:
		return s.tested.Add(confirmAfter + s.spread)
	}
	return s.tested.Add(time.Duration(min(s.failures, maxIntervals)) * interval)
}

// tester tests the fence agents. Other goroutines may use only the methods replan and noteHolding.
type tester struct {
	log    *slog.Logger
	report func([]diagnose.FenceAgent)
	// ask returns the power status of the subject's node. It is askAgent, except in tests.
	ask      func(context.Context, subject) (agent.State, error)
	sessions *sessions

	next     atomic.Pointer[plan] // the plan of a reload that run has not seen yet
	holdsAll atomic.Bool
	wake     chan struct{}

	plan plan
}

func askAgent(ctx context.Context, s subject) (agent.State, error) {
	a := newAgent(s.block, s.peer)
	// An agent's actions do not change, so they are looked at only until the agent has passed once.
	if s.power == agent.Unknown {
		if err := a.CheckActions(ctx); err != nil {
			return agent.Unknown, err
		}
	}
	return a.Status(ctx)
}

func (t *tester) replan(p plan) {
	t.next.Store(&p)
	t.wakeUp()
}

func (t *tester) noteHolding(all bool) {
	if t.holdsAll.Swap(all) != all {
		t.wakeUp()
	}
}

func (t *tester) wakeUp() {
	select {
	case t.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// run tests the agents until ctx ends.
func (t *tester) run(ctx context.Context) {
	for ctx.Err() == nil {
		if p := t.next.Swap(nil); p != nil {
			t.adopt(*p)
		}
		var timeout <-chan time.Time
		if s := t.mostUrgent(); s != nil {
			pause := time.Until(s.due(t.plan.interval))
			if pause <= 0 && t.test(ctx, s) {
				continue
			}
			if pause <= 0 { // the agents are in real use
				pause = confirmAfter
			}
			timeout = time.After(pause)
		}
		select {
		case <-ctx.Done():
		case <-t.wake:
		case <-timeout:
		}
	}
}

// adopt switches to a new plan after a start or a reload. An agent that has passed and is unchanged keeps its schedule. Operators reload
// after a repair, so an agent that has failed is tested again at once. Until that test it still counts as failed, even if its block has
// changed.
func (t *tester) adopt(p plan) {
	for i, s := range p.subjects {
		for _, old := range t.plan.subjects {
			switch {
			case old.peer != s.peer || old.block.Name != s.block.Name:
			case old.failures == 0 && reflect.DeepEqual(old.block, s.block):
				p.subjects[i] = old
			case p.subjects[i].tested.IsZero():
				p.subjects[i].failures = old.failures
			}
		}
	}
	t.plan = p
	t.reportAll()
}

// mostUrgent returns the agent whose test is due first, or nil if none needs a test.
func (t *tester) mostUrgent() (first *subject) {
	for i := range t.plan.subjects {
		s := &t.plan.subjects[i]
		hasPassed := s.failures == 0 && !s.tested.IsZero()
		if hasPassed && t.holdsAll.Load() {
			continue
		}
		if first == nil || s.due(t.plan.interval).Before(first.due(t.plan.interval)) {
			first = s
		}
	}
	return first
}

// test runs one test. It returns false if the test could not run or was interrupted, because the agents were needed for real use.
func (t *tester) test(ctx context.Context, s *subject) bool {
	var power agent.State
	var err error
	if !t.sessions.test(ctx, func(ctx context.Context) { power, err = t.ask(ctx, *s) }) {
		return false
	}
	s.tested = time.Now()
	s.spread = rand.N(confirmSpread)
	log := t.log.With("node", s.peer, "agent", s.block.Name)
	if err != nil {
		s.failures++
		if s.failures >= confirmedAt {
			log.Warn("a fence agent is unusable", "err", err)
			t.reportAll()
		}
		return true
	}
	wasBroken := s.failures >= confirmedAt
	s.failures = 0
	switch {
	case power == agent.Off && s.power != agent.Off:
		log.Warn("a fence agent reports that a node is powered off; if that node is running, the agent asks the wrong device")
	case power != s.power || wasBroken:
		log.Info("a fence agent was tested and is responding")
	}
	s.power = power
	if wasBroken {
		t.reportAll()
	}
	return true
}

func (t *tester) reportAll() {
	all := make([]diagnose.FenceAgent, 0, len(t.plan.subjects))
	for _, s := range t.plan.subjects {
		all = append(all, diagnose.FenceAgent{Peer: s.peer, Program: s.block.Name, Broken: s.failures >= confirmedAt})
	}
	t.report(all)
}
