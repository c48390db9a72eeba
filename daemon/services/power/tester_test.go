package power

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/agent"
	"github.com/solovip/solovip/node/diagnose"
)

// powerSwitch stands for the device behind all agents of a test, and records how it is used.
type powerSwitch struct {
	t      *testing.T
	tester *tester

	mu      sync.Mutex // guards the fields below
	answer  agent.State
	takes   time.Duration
	open    int // sessions
	logins  int
	reports [][]diagnose.FenceAgent
}

func twoAgents(password string) plan {
	block := config.Agent{Name: "fence_pdu", Parameters: []config.Parameter{{Key: "password", Value: password}}}
	return planOf(config.Fencing{Agents: []config.Agent{block}, AgentTestInterval: time.Minute}, []string{"b", "c"})
}

// newPowerSwitch starts the tests of two agents. With the answer Unknown they fail.
func newPowerSwitch(t *testing.T, answer agent.State, takes time.Duration) *powerSwitch {
	t.Helper()
	p := &powerSwitch{t: t, answer: answer, takes: takes}
	p.tester = &tester{log: slog.New(slog.DiscardHandler), ask: p.ask, sessions: &sessions{}, wake: make(chan struct{}, 1)}
	p.tester.report = func(all []diagnose.FenceAgent) { p.locked(func() { p.reports = append(p.reports, all) }) }
	p.tester.replan(twoAgents("secret"))
	go p.tester.run(t.Context())
	return p
}

func (p *powerSwitch) locked(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
}

func (p *powerSwitch) ask(ctx context.Context, _ subject) (answer agent.State, err error) {
	p.locked(func() {
		p.logins++
		p.open++
		if p.open > 1 {
			p.t.Error("two sessions are open at once")
		}
		answer = p.answer
	})
	defer p.locked(func() { p.open-- })
	select {
	case <-ctx.Done():
		return agent.Unknown, ctx.Err()
	case <-time.After(p.takes):
	}
	if answer == agent.Unknown {
		return answer, errors.New("wrong password")
	}
	return answer, nil
}

// after lets the virtual time pass. It returns the logins during that time, and whether the first agent now counts as broken.
func (p *powerSwitch) after(d time.Duration) (logins int, broken bool) {
	time.Sleep(d) //nolint:forbidigo // no real time passes
	synctest.Wait()
	p.locked(func() {
		logins, broken = p.logins, p.reports[len(p.reports)-1][0].Broken
		p.logins = 0
	})
	return logins, broken
}

func (p *powerSwitch) everBroken() (broken bool) {
	p.locked(func() {
		broken = slices.ContainsFunc(slices.Concat(p.reports...), func(a diagnose.FenceAgent) bool { return a.Broken })
	})
	return broken
}

func TestWorkingAgentsAreTestedOnceAMinute(t *testing.T) {
	for _, answer := range []agent.State{agent.On, agent.Off} {
		synctest.Test(t, func(t *testing.T) {
			p := newPowerSwitch(t, answer, time.Second)
			if logins, _ := p.after(10 * time.Minute); logins != 20 || p.everBroken() {
				t.Errorf("%v: %d logins of two agents in ten minutes; broken: %v", answer, logins, p.everBroken())
			}
		})
	}
}

func TestOneFailureIsNoAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPowerSwitch(t, agent.Unknown, 0)
		p.after(time.Second)
		p.locked(func() { p.answer = agent.On })
		p.after(5 * time.Minute)
		if p.everBroken() {
			t.Error("an agent counts as broken after one failure")
		}
	})
}

func TestWrongPasswordIsConfirmedSoonAndThenTriedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPowerSwitch(t, agent.Unknown, 0)
		if logins, broken := p.after(confirmAfter + confirmSpread); logins != 4 || !broken {
			t.Errorf("%d logins; broken: %v", logins, broken)
		}
		// Each agent is tried after 2, 5 and 9 minutes, and then every five minutes.
		if logins, broken := p.after(time.Hour); logins != 2*13 || !broken {
			t.Errorf("%d logins in the next hour; broken: %v", logins, broken)
		}
		p.locked(func() { p.answer = agent.On })
		if _, broken := p.after(maxIntervals * time.Minute); broken {
			t.Error("the repair is not noticed")
		}
	})
}

func TestReloadTestsAgentsThatHaveFailedOrChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPowerSwitch(t, agent.Unknown, time.Second)
		p.after(20 * time.Second)
		p.locked(func() { p.answer = agent.On })
		p.tester.replan(twoAgents("right"))
		if _, broken := p.after(0); !broken {
			t.Error("the failure is forgotten before the agent has passed")
		}
		if _, broken := p.after(3 * time.Second); broken {
			t.Error("the repair is not noticed")
		}
		p.tester.replan(twoAgents("right"))
		if logins, _ := p.after(3 * time.Second); logins != 0 {
			t.Errorf("a reload without a change causes %d logins", logins)
		}
		p.tester.replan(twoAgents("another"))
		if logins, _ := p.after(3 * time.Second); logins != 2 {
			t.Errorf("a new password causes %d logins", logins)
		}
	})
}

func TestHolderLeavesThePowerSwitchToTheBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPowerSwitch(t, agent.On, time.Second)
		p.tester.noteHolding(true)
		if logins, _ := p.after(time.Hour); logins != 2 {
			t.Errorf("the holder logs in %d times", logins)
		}
		p.tester.noteHolding(false)
		if logins, _ := p.after(3 * time.Second); logins != 2 {
			t.Errorf("the former holder logs in %d times", logins)
		}
	})
}

func TestRealFencingEndsATestAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPowerSwitch(t, agent.On, 20*time.Second)
		for range 3 {
			p.after(5 * time.Second)
			asked := time.Now()
			p.tester.sessions.use(func() {
				if waited := time.Since(asked); waited > 0 {
					t.Errorf("the fencing has waited for %v", waited)
				}
				_, _ = p.ask(t.Context(), subject{})
			})
		}
		if logins, _ := p.after(time.Minute); logins < 2 || p.everBroken() {
			t.Errorf("%d logins after the fencing; broken: %v", logins, p.everBroken())
		}
	})
}
