package rehearsal

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

const (
	// askEvery is so short that the status shows a dead port within 2 s.
	askEvery = 400 * time.Millisecond
	askFor   = 300 * time.Millisecond // two questions begin within that
	// inARow is how many rounds have to end alike before a target counts as answering, or as silent.
	inARow = 3
	// lookEvery is after how many rounds the routes are looked at again.
	lookEvery = 75
)

// linkTest asks the third parties on the links.
type linkTest struct {
	*Rehearser
	from    *plan
	targets []*target
	told    node.Targets
}

// target is a third party with its last answers.
type target struct {
	question
	mac      vip.MAC // zero: it has never answered
	answered time.Time
	streak   int // of answers; negative: of silences
}

func (t *linkTest) run() {
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for round := 0; ; round++ {
		if p := t.plan.Load(); p != t.from || round%lookEvery == 0 {
			t.look(p)
		}
		t.ask()
		now := t.sum()
		changed := !reflect.DeepEqual(now, t.told)
		if t.told = now; changed {
			t.bg.Post(now)
		}
		if changed || round%int(node.RehearseEvery/askEvery) == 0 {
			silent := func(one node.Target) bool { return one.State == node.TargetSilent }
			t.bg.Post(node.Rehearsed{Check: arbiter.CheckLink, Skipped: len(now) == 0 || slices.ContainsFunc(now, silent)})
		}
		select {
		case <-tick.C:
		case <-t.bg.Ctx.Done():
			return
		}
	}
}

// look finds the targets, and keeps what is known of those that stay.
func (t *linkTest) look(p *plan) {
	before := t.targets
	t.from, t.targets = p, nil
	for _, q := range p.links.questions() {
		one := &target{}
		if i := slices.IndexFunc(before, func(o *target) bool { return o.link == q.link && o.target == q.target }); i >= 0 {
			one = before[i]
		}
		one.question, t.targets = q, append(t.targets, one)
	}
}

// ask asks all targets at once. A question that cannot be sent is one without an answer: the clients' packets would not pass either.
func (t *linkTest) ask() {
	ctx, cancel := context.WithTimeout(t.bg.Ctx, askFor)
	defer cancel()
	var asking sync.WaitGroup
	for _, one := range t.targets {
		asking.Go(func() {
			if mac, _ := t.host.Kernel.Solicit(ctx, one.name, one.from, one.target, one.mac); mac == (vip.MAC{}) {
				one.streak = min(one.streak, 0) - 1
			} else {
				one.mac, one.answered, one.streak = mac, boottime.Now(), max(one.streak, 0)+1
			}
		})
	}
	asking.Wait()
}

// sum returns the targets that have ever answered.
func (t *linkTest) sum() (all node.Targets) {
	for _, one := range t.targets {
		is := node.Target{Address: one.target, Interface: one.name, Claims: t.from.links.claims[one.link]}
		if one.target.IsLinkLocalUnicast() {
			is.Address = one.target.WithZone(one.mac.String())
		}
		switch {
		case one.mac == (vip.MAC{}):
			continue
		case one.streak >= inARow:
			is.State = node.TargetAnswers
		case one.streak <= -inARow:
			is.State, is.Answered = node.TargetSilent, one.answered
		}
		all = append(all, is)
	}
	return all
}
