package rehearsal

import (
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file tests the network links of the VIPs. Missing adverts do not show whose port is dead, so each node probes "targets" on each link
// with ARP or neighbour discovery. A target is a host outside the cluster, usually the default router. If it answers one node but not the
// other, package node concludes that the latter's port is dead.
//
// links.go chooses the targets, port.go decides when to probe them, and targets.go turns the answers into a state.

// lookEvery is how often the routes are read again to find the targets.
const lookEvery = 30 * time.Second

// linkTest probes the targets, and posts the results to the node.
type linkTest struct {
	*Rehearser
	from  *plan
	ports []*port

	told       node.Targets
	neighbours node.Neighbours // the value that was last posted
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
		// The neighbours, which are the other nodes that this node reaches on each interface, are posted after the targets. When a
		// neighbour is lost, port.watch makes the silent targets unsteady, because their silence is older than the loss. If the node
		// learned of the loss first, it would combine the loss with that old silence, and conclude that its port is dead.
		t.tellNeighbours(v.neighbours)
		select {
		case <-tick.C:
		case <-t.bg.Ctx.Done():
			return
		}
	}
}

// look finds the current targets. A target that was there before keeps its state, and a new one starts a burst of probes.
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

// ask probes all targets that are due, in parallel, and waits for the results.
func (t *linkTest) ask(now time.Time) {
	var asking sync.WaitGroup
	for _, p := range t.ports {
		if due := p.takeDue(now); len(due) > 0 {
			asking.Go(func() { t.askOn(p, due) })
		}
	}
	asking.Wait()
}

// askOn probes the targets of one port. A probe that cannot be sent counts as unanswered, because the clients' packets would not get
// through either.
func (t *linkTest) askOn(p *port, due []*target) {
	var asking sync.WaitGroup
	answerers := make([]vip.MAC, len(due))
	for i, one := range due {
		asking.Go(func() { answerers[i], _ = t.host.Kernel.Solicit(one.name, one.from, one.target, one.addressee()) })
	}
	asking.Wait()
	for i, one := range due {
		p.note(boottime.Now(), one, answerers[i])
	}
}

// tellTargets posts the targets' states if they have changed. If they have, or if due is set, it also posts the result of the link test as
// a whole.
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
