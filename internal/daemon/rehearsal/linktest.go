package rehearsal

import (
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// lookEvery is how often the routes are looked at again.
const lookEvery = 30 * time.Second

// linkTest asks the third parties on the links, and tells the node the results.
type linkTest struct {
	*Rehearser
	from  *plan
	ports []*port

	told       node.Targets
	neighbours node.Neighbours // as last told
}

func (t *linkTest) run() {
	tick := time.NewTicker(burstEvery)
	defer tick.Stop()
	for round := 0; ; round++ {
		if p := t.plan.Load(); p != t.from || round%int(lookEvery/burstEvery) == 0 {
			t.look(p)
		}
		v := t.heard.takeView(boottime.Now(), t.from.mesh.Paths())
		for _, p := range t.ports {
			p.watch(v)
		}
		t.ask(v.now)
		t.tellTargets(round%int(node.RehearseEvery/burstEvery) == 0)
		t.tellNeighbours(v.neighbours) // second, so that a lost neighbour does not meet an old silence
		select {
		case <-tick.C:
		case <-t.bg.Ctx.Done():
			return
		}
	}
}

// look finds the targets, and keeps what is known of those that stay.
func (t *linkTest) look(from *plan) {
	now := boottime.Now()
	t.from = from
	before := map[string][]*target{}
	for _, p := range t.ports {
		before[p.name] = p.targets
		p.targets = nil
	}
	for _, q := range from.links.questions() {
		p := t.ensurePort(q.name)
		one := &target{worked: now}
		if i := slices.IndexFunc(before[q.name], func(o *target) bool { return o.target == q.target }); i >= 0 {
			one = before[q.name][i]
		} else {
			p.hurry(now)
		}
		one.question = q
		one.identity = from.links.identity(q)
		p.targets = append(p.targets, one)
		slices.SortFunc(p.targets, func(a, b *target) int { return a.target.Compare(b.target) })
	}
	t.ports = slices.DeleteFunc(t.ports, func(p *port) bool { return len(p.targets) == 0 })
}

func (t *linkTest) ensurePort(name string) *port {
	if i := slices.IndexFunc(t.ports, func(p *port) bool { return p.name == name }); i >= 0 {
		return t.ports[i]
	}
	p := &port{name: name}
	t.ports = append(t.ports, p)
	return p
}

// ask asks all targets that are due at once.
func (t *linkTest) ask(now time.Time) {
	var asking sync.WaitGroup
	for _, p := range t.ports {
		if due := p.takeDue(now); len(due) > 0 {
			asking.Go(func() { t.askOn(p, due) })
		}
	}
	asking.Wait()
}

// askOn asks on one port. A question that cannot be sent is one without an answer: the clients' packets would not pass either.
func (t *linkTest) askOn(p *port, due []*target) {
	var asking sync.WaitGroup
	answerers := make([]vip.MAC, len(due))
	for i, one := range due {
		asking.Go(func() { answerers[i], _ = t.host.Kernel.SolicitOnce(one.name, one.from, one.target, one.addressee()) })
	}
	asking.Wait()
	for i, one := range due {
		p.note(boottime.Now(), one, answerers[i])
	}
}

// tellTargets posts a change of the targets, and the result of the check if that has changed or is due.
func (t *linkTest) tellTargets(due bool) {
	all := t.sum()
	changed := !reflect.DeepEqual(all, t.told)
	if changed {
		t.told = all
		t.bg.Post(all)
	}
	if changed || due {
		silent := func(one node.Target) bool { return one.State == node.TargetSilent }
		t.bg.Post(node.Rehearsed{Check: arbiter.CheckLink, Skipped: len(all) == 0 || slices.ContainsFunc(all, silent)})
	}
}

func (t *linkTest) tellNeighbours(all node.Neighbours) {
	if !maps.EqualFunc(all, t.neighbours, slices.Equal) {
		t.neighbours = all
		t.bg.Post(all)
	}
}

func (t *linkTest) sum() (all node.Targets) {
	for _, p := range t.ports {
		for _, one := range p.targets {
			is := node.Target{Address: one.identity, Interface: one.name, Claims: t.from.links.claims[one.link], State: one.state}
			if one.state == node.TargetSilent {
				is.Answered = one.worked
			}
			all = append(all, is)
		}
	}
	return all
}
