package service_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/solovip/solovip/node/service"
)

// bench is a test fixture: the guarded services of a holder, and a fake clock.
type bench struct {
	service.Group
	t     *testing.T
	now   time.Time
	rules service.Rules
	goal  service.Goal
}

// running returns a bench whose services run, while a backup waits.
func running(t *testing.T, rules service.Rules) *bench {
	t.Helper()
	b := &bench{t: t, now: time.Unix(1, 0), rules: rules, goal: service.Goal{Run: true, Permitted: true, Backup: true}}
	b.want(service.Start)
	b.see(service.Up)
	return b
}

func (b *bench) see(sign service.Sign) service.Outcome {
	return b.Observe(b.now, b.rules, &b.Held, service.Observation{Sign: sign, Why: "why"})
}

// want advances the clock until the next step, and fails the test unless that step has the given verb. It returns the time that passed.
func (b *bench) want(verb service.Verb) time.Duration {
	b.t.Helper()
	began := b.now
	step, again := b.StepHeld(b.now, b.rules, b.goal)
	if !again.IsZero() {
		b.now = again
		step, _ = b.StepHeld(b.now, b.rules, b.goal)
	}
	if step.Do != verb {
		b.t.Fatalf("the step is %+v in the state %v, want the verb %d", step, b.Held.State(), verb)
	}
	return b.now.Sub(began)
}

func (b *bench) restart() time.Duration {
	b.t.Helper()
	pause := b.want(service.Stop)
	b.see(service.Down)
	b.want(service.Start)
	return pause
}

func TestWhatIsCutShort(t *testing.T) {
	for name, tt := range map[string]struct {
		rules               service.Rules
		first, alone, notUp bool
		want                time.Duration
	}{
		"a repair":                        {rules: service.Rules{Tries: 3}, want: 2500 * time.Millisecond},
		"the only repair":                 {rules: service.Rules{Tries: 2}, want: 5 * time.Second},
		"one of many":                     {rules: service.Rules{Tries: 11}, want: 2500 * time.Millisecond},
		"no first start":                  {rules: service.Rules{Tries: 3}, first: true},
		"no repair on the last node":      {rules: service.Rules{Tries: 3}, alone: true},
		"no recovery":                     {rules: service.Rules{Tries: 3}, notUp: true},
		"nothing with a start_timeout":    {rules: service.Rules{Tries: 3, Timed: true}},
		"nothing with unlimited restarts": {},
	} {
		b := running(t, tt.rules)
		if tt.first {
			b.goal.Run = false
			b.want(service.Stop)
			b.see(service.Down)
			b.goal.Run = true
			b.want(service.Start)
		} else {
			b.see(service.Broken)
			b.restart()
		}
		if b.now = b.now.Add(time.Hour); !tt.notUp {
			b.see(service.Doubt)
		}
		_, at := b.Held.Overdue(b.now, b.rules, !tt.alone)
		failure, _ := b.Held.Overdue(b.now.Add(time.Hour), b.rules, !tt.alone)
		if (failure != nil) != (tt.want > 0) || tt.want > 0 && at.Sub(b.now) != tt.want {
			t.Errorf("%s: the failure %v is due at %v, want it after %v", name, failure, at, tt.want)
		}
	}
}

func TestRetriesBackOff(t *testing.T) {
	b := running(t, service.Rules{})
	var pauses []time.Duration
	for began := b.now; b.now.Sub(began) < time.Hour; {
		b.see(service.Broken)
		pauses = append(pauses, b.restart())
	}
	if pauses[0] != 0 || pauses[3] != 2*time.Second || pauses[len(pauses)-1] != 30*time.Second || len(pauses) > 150 {
		t.Errorf("the pauses are %v", pauses)
	}
	b.see(service.Broken)
	if b.see(service.Up); b.restart() != 0 {
		t.Error("a start by hand does not end a long pause")
	}
}

func TestUnknown(t *testing.T) {
	b := running(t, service.Rules{Tries: 3})
	if b.see(service.Blind) != service.Lost || b.Held.Stoppable() {
		t.Errorf("the state is %v", b.Held.State())
	}
	b.now = b.now.Add(time.Hour)
	b.want(service.Nothing) // its stop could not be verified
	b.goal.Backup = false
	b.see(service.Mute)
	b.want(service.Nothing)
	if b.goal.Backup = true; b.want(service.Stop) != 10*time.Second {
		t.Error("a status command that hangs gets another time than 10 s")
	}
	if b.see(service.NotDown) != service.NotStopped {
		t.Error("the service moves without a verified stop")
	}
	if b.want(service.Stop); b.see(service.Down) != service.Abandoned {
		t.Error("the service stays after a verified stop")
	}
}

// A health check has failed once, and then an operator restarts the service during a pause. The driver's watch ended with the old
// process and never sends Clear, so the machine has to drop the symptom itself.
func TestRestartDuringAPauseEndsADoubt(t *testing.T) {
	for _, doubt := range []service.Sign{service.Doubt, service.Blind, service.Mute} {
		b := running(t, service.Rules{Tries: 3})
		b.PausedUntil = b.now.Add(time.Hour)
		for _, sign := range []service.Sign{doubt, service.Broken, service.Up} {
			if o := (service.Observation{Sign: sign}); b.Excuses(b.now, &b.Held, o) {
				b.Held.ObserveInPause(b.now, o)
			} else {
				b.see(sign)
			}
		}
		b.EndPause(true)
		if m := &b.Held; m.State() != service.Running || m.Doubt()+m.Blind() != "" {
			t.Errorf("after the sign %d the state is %v, with the doubt %q", doubt, m.State(), m.Doubt()+m.Blind())
		}
		b.want(service.Nothing)
	}
}

// Whatever the driver answers, the server and its role never have a step under way at the same time, the server is promoted only while it
// is up, and it is stopped only when its role is off.
func TestServerAndRoleTakeTurns(t *testing.T) {
	rules, goal, promotions := service.Rules{Roles: true}, service.Goal{Run: true}, 0
	for seed := range uint64(200) {
		var g service.Group
		random, now := rand.New(rand.NewPCG(seed, 0)), time.Unix(1, 0)
		for range 200 {
			now = now.Add(time.Duration(random.IntN(2000)) * time.Millisecond)
			if step, _ := g.StepHeld(now, rules, goal); step.Do == service.Start {
				if promotions++; !g.Always.Up() {
					t.Fatalf("seed %d: a server that is %v is promoted", seed, g.Always.State())
				}
			}
			busy := g.Held.State() == service.Starting || g.Held.State() == service.Stopping
			if step, _ := g.StepAlways(now, rules, goal); step.Do != service.Nothing && busy || step.Do == service.Stop && g.Held.MayRun() {
				t.Fatalf("seed %d: the server gets %+v while its role is %v", seed, step, g.Held.State())
			}
			m, signs := g.Of(random.IntN(2) == 0), []service.Sign{service.Up, service.Up, service.Up, service.Broken}
			if m.State() == service.Stopping {
				signs = []service.Sign{service.Down}
			}
			g.Observe(now, rules, m, service.Observation{Sign: signs[random.IntN(len(signs))]})
		}
	}
	if promotions < 1000 {
		t.Errorf("only %d promotions were played", promotions)
	}
}

func TestPromotionIsLimitedOnlyBesideABackup(t *testing.T) {
	for _, rules := range []service.Rules{{Tries: 3}, {Tries: 3, Timed: true}, {}} {
		b := running(t, rules)
		b.see(service.Broken)
		b.restart()
		b.see(service.Promoting)
		late := b.now.Add(time.Hour)
		if failure, _ := b.Held.Overdue(late, rules, false); failure != nil || b.Held.Doubt()+b.Held.Blind() != "" {
			t.Errorf("%+v: on the last node the promotion is doubted, or fails: %v", rules, failure)
		}
		_, at := b.Held.Overdue(b.now, rules, true)
		if failure, _ := b.Held.Overdue(late, rules, true); failure == nil || at.Sub(b.now) != 90*time.Second {
			t.Errorf("%+v: beside a backup the failure %v is due after %v", rules, failure, at.Sub(b.now))
		}
	}
}
