package daemon

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// probeLimit is how long a station may take to answer a probe. The node waits a little longer for the result.
const probeLimit = 400 * time.Millisecond

// question is an address that is asked about on a link.
type question struct {
	iface string
	addr  netip.Addr
}

// reply is the stations that have answered a question, or why it could not be asked.
type reply struct {
	stations []vip.MAC
	err      error
}

// probing is what is asked for one claim.
type probing struct {
	claim   string
	addrs   []question
	members []question // on the link of the first address
	self    question   // with members: this host's own address
}

// probe asks on the links, beside the loop, which stations have the addresses of claims, and whether members are among them.
func (d *daemon) probe(actions []node.ProbeAddresses) {
	if len(actions) == 0 {
		return
	}
	var all []probing
	var questions []question
	for _, a := range actions {
		p := probing{claim: a.Claim}
		for _, addr := range d.probeTargets(a.Claim) {
			p.addrs = append(p.addrs, question{addr.Interface, addr.Prefix.Addr()})
		}
		if len(p.addrs) > 0 && len(a.Members) > 0 {
			p.self = question{p.addrs[0].iface, d.settings.Self.Addr}
			for _, member := range a.Members {
				p.members = append(p.members, question{p.self.iface, member})
			}
			questions = append(append(questions, p.members...), p.self)
		}
		all, questions = append(all, p), append(questions, p.addrs...)
	}
	d.work.Go(func() error {
		replies := d.askLinks(questions)
		for _, p := range all {
			d.post(p.result(replies))
		}
		return nil
	})
}

// askLinks asks all questions at the same time. Those for one link share sockets: when a holder of a thousand claims dies, a
// socket for each would cost more than taking them.
func (d *daemon) askLinks(questions []question) map[question]reply {
	ctx, cancel := context.WithTimeout(d.workCtx, probeLimit)
	defer cancel()
	replies, byLink := map[question]reply{}, map[observed][]netip.Addr{}
	for _, q := range questions {
		if _, asked := replies[q]; !asked {
			on := observed{iface: q.iface, six: q.addr.Is6()}
			replies[q], byLink[on] = reply{}, append(byLink[on], q.addr)
		}
	}
	var mu sync.Mutex // guards replies
	var probes sync.WaitGroup
	for on, addrs := range byLink {
		for some := range slices.Chunk(addrs, vip.ProbeAtOnce) {
			probes.Go(func() {
				owners, err := d.kernel.Probe(ctx, on.iface, some...)
				mu.Lock()
				defer mu.Unlock()
				for _, addr := range some {
					replies[question{on.iface, addr}] = reply{owners[addr], err}
				}
			})
		}
	}
	probes.Wait()
	return replies
}

// result returns what the replies say about the claim.
func (p probing) result(replies map[question]reply) node.AddressesProbed {
	ev := node.AddressesProbed{Claim: p.claim}
	for _, q := range p.addrs {
		ev.Err = cmp.Or(ev.Err, replies[q].err)
		for _, mac := range replies[q].stations {
			ev.Answers = append(ev.Answers, arbiter.Station{MAC: mac.String(), Address: q.addr})
		}
	}
	for _, member := range p.members { // on another link it does not answer
		if slices.ContainsFunc(replies[member].stations, func(mac vip.MAC) bool {
			// A device that answers for this host's own address answers for everybody (proxy ARP), and is no member.
			return !slices.Contains(replies[p.self].stations, mac) && slices.ContainsFunc(ev.Answers, func(s arbiter.Station) bool { return s.MAC == mac.String() })
		}) {
			ev.Members = append(ev.Members, member.addr)
		}
	}
	return ev
}

// patrol asks the link again and again who has the addresses that are held here. A station that has been given one of them
// answers its neighbours, and says nothing to anybody else. The observers hear the answers.
type patrol struct {
	next  time.Time
	rest  []vip.Address // of this round
	pause time.Duration // between two questions of this round
	met   map[node.AddressSeen]meeting
}

// meeting is about another station that was seen with an address. Its address is asked about each second, so that the status can say
// soon that it is gone.
type meeting struct{ seen, asked time.Time }

const (
	patrolRound = 10 * time.Second       // a round of a few addresses
	patrolPause = 250 * time.Millisecond // the least time between two questions, so that a thousand addresses are no flood
	mostMet     = 8                      // how many addresses are asked about each second
)

// meet notes that another station was seen with an address that is held here.
func (p *patrol) meet(now time.Time, ev node.AddressSeen) {
	m, known := p.met[ev]
	if !known && len(p.met) >= mostMet {
		return
	}
	if p.met == nil {
		p.met = map[node.AddressSeen]meeting{}
	}
	m.seen = now
	p.met[ev] = m
}

// again returns the stations whose addresses have to be asked about now.
func (p *patrol) again(now time.Time) []node.AddressSeen {
	var all []node.AddressSeen
	for ev, m := range p.met {
		switch {
		case now.Sub(m.seen) > node.ContestedFor:
			delete(p.met, ev)
		case now.Sub(m.asked) >= time.Second:
			m.asked = now
			p.met[ev] = m
			all = append(all, ev)
		}
	}
	return all
}

// patrolNow asks about the next address if it is time.
func (d *daemon) patrolNow(now time.Time) {
	p := &d.patrol
	for _, met := range p.again(now) {
		for _, a := range d.probeTargets(met.Claim) {
			if a.Prefix.Addr() == met.Station.Address {
				d.whoHas(a)
			}
		}
	}
	if now.Before(p.next) {
		return
	}
	if len(p.rest) == 0 {
		for _, claim := range sortedKeys(d.added) {
			p.rest = append(p.rest, d.probeTargets(claim)...)
		}
		p.pause = max(patrolRound/time.Duration(max(len(p.rest), 1)), patrolPause)
	}
	p.next = now.Add(p.pause)
	if len(p.rest) == 0 {
		return
	}
	a := p.rest[0]
	p.rest = p.rest[1:]
	d.whoHas(a)
}

// whoHas asks the link who has an address. The observers hear the answers.
func (d *daemon) whoHas(a vip.Address) {
	if err := d.kernel.Ask(a.Interface, a.Prefix.Addr()); err != nil {
		d.log.Debug("asking who else has an address", "err", err)
	}
}

// observeAfter is the pause before listening on an interface again after a failure.
const observeAfter = 500 * time.Millisecond

// observers listen for other stations that use virtual addresses. There is one observer per link, because each
// packet on the link is shown to all of them.
type observers struct {
	stale bool // the claims or their addresses have changed
	on    map[observed]observer
}

// closeWithin is how long closing the sockets of all observers may take.
const closeWithin = 500 * time.Millisecond

// end closes the sockets of all observers at the same time. The kernel needs some 10 ms for each, and when a process ends, it closes
// one after the other: with 250 interfaces that would last longer than a permission.
func (all *observers) end() {
	for _, o := range all.on {
		o.end()
	}
	late := time.After(closeWithin)
	for _, o := range all.on {
		select {
		case <-o.ended:
		case <-late:
			return
		}
	}
}

// observed is what one observer listens to.
type observed struct {
	iface string
	six   bool // neighbour discovery; else ARP
	part  int  // number of the portion, of observedAtOnce addresses each
}

type observer struct {
	claims map[netip.Addr]string
	end    context.CancelFunc
	ended  chan struct{} // closed after its socket
}

// observedAtOnce is how many addresses one observer listens for. The kernel's socket filter has room for a few more.
const observedAtOnce = 1000

// observe makes the observers listen for the addresses of all claims that have begun.
func (d *daemon) observe() {
	if !d.observers.stale {
		return
	}
	d.observers.stale = false
	wanted, count := map[observed]map[netip.Addr]string{}, map[observed]int{}
	for _, claim := range sortedKeys(d.guards) { // it has an entry for each of them
		for _, addr := range d.claim(claim).Addresses {
			on, a := observed{iface: addr.Interface, six: addr.Prefix.Addr().Is6()}, addr.Prefix.Addr()
			count[on]++
			on.part = (count[on] - 1) / observedAtOnce
			if wanted[on] == nil {
				wanted[on] = map[netip.Addr]string{}
			}
			wanted[on][a] = claim
		}
	}
	for on, o := range d.observers.on {
		if maps.Equal(o.claims, wanted[on]) {
			delete(wanted, on)
			continue
		}
		o.end()
		delete(d.observers.on, on)
	}
	for on, claims := range wanted {
		ctx, cancel := context.WithCancel(d.workCtx)
		o := observer{claims, cancel, make(chan struct{})}
		d.observers.on[on] = o
		d.work.Go(func() error {
			defer close(o.ended)
			d.observeOn(ctx, on.iface, claims)
			return nil
		})
	}
}

// observeOn listens on one interface, and starts again after a failure. While the loop is behind it drops what it
// hears, as the network may.
func (d *daemon) observeOn(ctx context.Context, iface string, claims map[netip.Addr]string) {
	emit := func(addr netip.Addr, station vip.MAC) {
		select {
		case d.events <- node.AddressSeen{Claim: claims[addr], Station: arbiter.Station{MAC: station.String(), Address: addr}}:
		default:
			d.log.Debug("an address conflict was dropped: the loop is behind", "claim", claims[addr])
		}
	}
	addrs := slices.SortedFunc(maps.Keys(claims), netip.Addr.Compare)
	said := ""
	for ctx.Err() == nil {
		err := d.kernel.Observe(ctx, iface, addrs, emit)
		if err != nil && err.Error() != said {
			said = err.Error()
			d.log.Warn("cannot listen for other stations that use the addresses; retrying", "interface", iface, "err", err)
		}
		pause(ctx, observeAfter)
	}
}
