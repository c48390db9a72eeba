package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/vrrp/vip"
	"github.com/solovip/solovip/witness/etcd"
)

// do carries out one action. An action that is done at once returns its result. The others come back later as events.
func (d *daemon) do(a node.Action) node.Event {
	switch a := a.(type) {
	case node.Begin:
		d.begin(a)
	case node.End:
		d.end(a)
	case node.Moved:
		d.moved(a)
	case node.SendAdvert:
		d.sendAdvert(a)
	case node.StoreToken:
		d.tokens.add(permission.StoreToken(a), func() bool { return d.lanes.Run("store", func(context.Context) { d.keepTokens() }) })
	case node.StoreMembers, node.StoreLeft, node.StoreStandby, node.StoreWitness:
		d.lanes.Run("store", func(context.Context) { d.keep(a) })
	case node.ShootPeer:
		d.shoot(a)
	case node.AskPower:
		askPower(d, a.Peer)
	case node.WriteFencing:
		d.writeFencing(a)
	case node.Respond:
		d.respond(a)
	case node.ShutGate:
		d.shutGate(a.Claim)
	case node.RemoveAddresses:
		return d.removeAddresses(a.Claim)
	case node.StartGuards:
		d.startGuards(a)
	case node.StopGuards:
		d.stopGuards(a)
	case node.HurryGuards:
		d.guards[a.Claim].hurry(a)
	case node.Notify:
		d.notify(a)
	case node.UseMembers:
		if d.roster != nil {
			d.roster.use(d.workCtx, d.work, a.Members)
			d.keepBlock()
		}
	case node.Publish:
		d.holdings.note(a.Report)
		if d.mesh != nil {
			a.Report.Format, a.Report.Version, a.Report.Alerted = format.Current, d.opt.Version, d.alerts.alerted()
			a.Report.Problems = health.Told(slices.Concat(a.Report.Problems, node.Seen(d.node, boottime.Now(), d.problems)))
			if err := d.mesh.Publish(a.Report); err != nil {
				d.log.Error("telling the mesh how this node stands", "err", err)
			}
			d.reported = true
		}
	case node.Question:
		if d.mesh != nil {
			d.mesh.Ask(a.Request)
		}
	case node.AskReference:
		d.askReference()
	case node.Reply:
		if d.mesh != nil {
			d.mesh.Answer(a.Answer)
		}
	case node.AskWitness:
		d.askWitness(a)
	case node.OpenWatchdog:
		return d.openWatchdog(a)
	case node.PetWatchdog:
		return d.petWatchdog(a)
	case node.Tell:
		d.tell(a)
	case node.Stopped, node.ArmGate, node.AddAddresses, node.Announce, node.ProbeAddresses:
		// doAll carries these out.
	}
	return nil
}

// removeAddresses returns the result of RemoveAddresses; nil: awaitScripts posts it.
func (d *daemon) removeAddresses(claim string) node.Event {
	d.announcing.end(claim)
	d.awaited.letGo(claim, d.added[claim].Until)
	err := d.takeOff(claim)
	if err != nil || !d.movedByScripts(claim) {
		return node.AddressesDone{Claim: claim, Err: err}
	}
	d.awaited.leaving = append(d.awaited.leaving, claim)
	return nil
}

// armTogether is how many gates are armed in one transaction: few enough to finish before any deadline.
const armTogether = 64

// armAll arms gates and returns an event for each one that failed.
func (d *daemon) armAll(gates []node.ArmGate) (failed []node.Event) {
	for len(gates) > 0 {
		if n := d.prolong(gates); n > 0 {
			d.renewed(gates[:n])
			gates = gates[n:]
			continue
		}
		n := 1
		for n < min(len(gates), armTogether) && gates[n].Until.Equal(gates[0].Until) {
			n++
		}
		if n == 1 || !d.armSome(gates[:n]) {
			for _, a := range gates[:n] { // one by one, to find out which of them fail
				if ev := d.armGate(a); ev != nil {
					failed = append(failed, ev)
				}
			}
		}
		d.renewed(gates[:n])
		gates = gates[n:]
		d.beat()
	}
	return failed
}

// shareFrom is from how many addresses on it pays to let them share one deadline in the gate.
const shareFrom = 16

// prolong arms the first gates by one deadline, if they are merely prolonged and have many addresses. It returns how many it has armed.
func (d *daemon) prolong(gates []node.ArmGate) (n int) {
	for n < len(gates) && gates[n].Prolongs && gates[n].Until.Equal(gates[0].Until) && d.ungated[gates[n].Claim] == nil {
		n++
	}
	addrs := d.spare.gated[:0]
	for _, a := range gates[:n] {
		for _, addr := range d.claim(a.Claim).Addresses {
			if !d.placer.Moved(a.Claim, addr) {
				addrs = append(addrs, named(addr))
			}
		}
	}
	if d.spare.gated = addrs; len(addrs) < shareFrom || d.gate == nil {
		return 0
	}
	if err := d.gate.Prolong(gates[0].Until, addrs); err != nil {
		d.log.Debug("many addresses cannot be armed by one deadline; each gets its own", "err", err)
		for i := range n {
			gates[i].Prolongs = false
		}
		return 0
	}
	return n
}

// renewed notes how long the permissions last now. The addresses themselves are extended less often, and may have to be restored
// in between.
func (d *daemon) renewed(gates []node.ArmGate) {
	for _, a := range gates {
		if last, held := d.added[a.Claim]; held && d.ungated[a.Claim] == nil {
			last.Until = a.Until
			d.added[a.Claim] = last
			d.announcing.renew(last)
			if !d.claim(a.Claim).Extras.Empty() {
				d.limitExtras(a.Claim)
			}
		}
	}
}

// armSome arms gates that have the same deadline. It reports whether all of them are armed.
func (d *daemon) armSome(gates []node.ArmGate) bool {
	if d.gate == nil || gates[0].Until.IsZero() {
		return true
	}
	var addrs []netip.Addr
	for _, a := range gates {
		if d.recordAddresses(a.Claim) != nil {
			return false
		}
		addrs = append(addrs, gated(d.placer.Answers(a.Claim, d.claim(a.Claim).Addresses))...)
	}
	if d.gate.Guard(addrs) != nil || d.gate.Arm(gates[0].Until, addrs) != nil {
		return false
	}
	for _, a := range gates {
		delete(d.ungated, a.Claim)
	}
	return true
}

// armGate lets the claim's addresses through until the deadline. If it fails, nothing of the claim is added.
func (d *daemon) armGate(a node.ArmGate) node.Event {
	if d.gate == nil || a.Until.IsZero() {
		return nil
	}
	addrs := gated(d.placer.Answers(a.Claim, d.claim(a.Claim).Addresses))
	err := d.recordAddresses(a.Claim)
	if err == nil {
		err = d.gate.Guard(addrs)
	}
	if err == nil {
		err = d.gate.Arm(a.Until, addrs)
	}
	delete(d.ungated, a.Claim)
	if err == nil {
		return nil
	}
	d.ungated[a.Claim] = err
	return node.AddressesDone{Claim: a.Claim, On: true, Err: fmt.Errorf("arm the gate: %w", err)}
}

func (d *daemon) shutGate(claim string) {
	if d.gate == nil {
		return
	}
	if err := d.gate.Shut(gated(d.placer.Answers(claim, d.claim(claim).Addresses))); err != nil {
		d.log.Error("shutting the gate; it shuts by itself at its deadline", "claim", claim, "err", err)
	}
}

// openForGood takes addresses that are confirmed off this host out of the gate. This host may then talk to them
// like any other host.
func (d *daemon) openForGood(addrs []vip.Address) error {
	if d.gate == nil {
		return nil
	}
	if err := d.gate.Unguard(gated(addrs)); err != nil {
		return fmt.Errorf("take the addresses out of the gate: %w", err)
	}
	return nil
}

// announceTogether is how many addresses are announced between two beats.
const announceTogether = 64

// announce sends gratuitous ARP, and neighbour advertisements for IPv6. With a pause between packets it runs beside
// the loop.
func (d *daemon) announce(a node.Announce) {
	set := d.instance(a.Instance)
	held, is := d.added[set.Claim]
	if !is || late(held, boottime.Now()) {
		return // this process was slow, and another node may have announced them already. The gate does not stop announcements
	}
	without := d.without(a.Instance)
	addrs := set.Addresses
	if a.Elsewhere {
		addrs = set.Elsewhere
	}
	addrs = slices.DeleteFunc(slices.Clone(addrs), func(addr vip.Address) bool {
		return a.Address.IsValid() && a.Address != addr.Prefix.Addr() || slices.Contains(without, addr.Prefix.Addr())
	})
	// send announces addresses of one interface.
	send := func(some []vip.Address) bool {
		err := d.kernel.Announce(some[0].Interface, vips(some)...)
		if err != nil {
			d.often.Warn("announcing an address", "instance", a.Instance, "err", err)
		}
		return err == nil
	}
	if set.GARP+set.GNA > 0 {
		may := d.announcing.begin(held)
		d.lanes.Run("garp "+set.Socket.Interface, func(ctx context.Context) {
			for range a.Count {
				for i, addr := range addrs {
					wait := set.GARP
					if addr.Prefix.Addr().Is6() {
						wait = set.GNA
					}
					if !may() || !send(addrs[i:i+1]) || wait > 0 && !pause(ctx, wait) {
						return
					}
				}
			}
		})
		return
	}
	for left := a.Count; left > 0; left -= announceTogether { // repetitions share a look at the interface
		for rest := slices.Repeat(addrs, min(left, announceTogether)); len(rest) > 0; {
			n := 1
			for n < min(len(rest), announceTogether) && rest[n].Interface == rest[0].Interface {
				n++
			}
			if !send(rest[:n]) {
				return
			}
			rest = rest[n:]
			d.beat()
		}
	}
}

// announcing has the permissions of the claims that are announced beside the loop. With pauses that may take minutes, and it has
// to end with the holding. Only the loop may call its methods.
type announcing struct {
	claims map[string]*atomic.Pointer[node.AddAddresses] // the pointer is nil when the holding is over
}

// begin returns a function that reports whether this holding still lasts. Any goroutine may call it.
func (n *announcing) begin(held node.AddAddresses) (may func() bool) {
	if n.claims == nil {
		n.claims = map[string]*atomic.Pointer[node.AddAddresses]{}
	}
	p := n.claims[held.Claim]
	if p == nil {
		p = new(atomic.Pointer[node.AddAddresses])
		n.claims[held.Claim] = p
	}
	p.Store(&held)
	return func() bool { a := p.Load(); return a != nil && !late(*a, boottime.Now()) }
}

// renew notes until when a claim is permitted now.
func (n *announcing) renew(held node.AddAddresses) {
	if p := n.claims[held.Claim]; p != nil {
		p.Store(new(held))
	}
}

// end ends the announcements of a claim.
func (n *announcing) end(claim string) {
	if p := n.claims[claim]; p != nil {
		p.Store(nil)
		delete(n.claims, claim)
	}
}

// pause waits. It returns false if ctx ended first.
func pause(ctx context.Context, wait time.Duration) bool {
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// askWitness sends a Swap to the witness, beside the loop.
func (d *daemon) askWitness(a node.AskWitness) {
	op := a.Operation
	op.Swap.Format = node.Formats(d.node).InUse
	d.work.Go(func() error {
		ctx, cancel := context.WithTimeout(d.workCtx, op.Timeout)
		defer cancel()
		sent := time.Now()
		out, err := d.witness.Do(ctx, op.Swap)
		d.requests.add(time.Since(sent), err)
		d.post(node.WitnessDone{ID: op.ID, Outcome: out, Err: err, Refused: errors.Is(err, etcd.ErrRefused)})
		return nil
	})
}

func vips(addrs []vip.Address) []netip.Addr {
	var all []netip.Addr
	for _, a := range addrs {
		all = append(all, a.Prefix.Addr())
	}
	return all
}

// gated returns the addresses as the gate names them: link-local ones with their interface as zone.
func gated(addrs []vip.Address) []netip.Addr {
	var all []netip.Addr
	for _, a := range addrs {
		all = append(all, named(a))
	}
	return all
}

// named is gated for one address.
func named(addr vip.Address) netip.Addr {
	a := addr.Prefix.Addr()
	if a.Is6() && a.IsLinkLocalUnicast() {
		return a.WithZone(addr.Interface)
	}
	return a
}

// keep stores what has to survive the end of the daemon.
func (d *daemon) keep(a node.Action) {
	var err error
	forgets := ""
	switch a := a.(type) { //nolint:gochecksumtype // only what has to be stored
	case node.StoreMembers:
		if d.roster != nil {
			d.roster.dropped.Store(&a.Enrolled.Dropped)
		}
		d.post(node.MembersStored{Enrolled: a.Enrolled, Err: d.store.change(func(s *stored) { s.Enrolled = a.Enrolled })})
	case node.StoreLeft:
		d.post(node.LeftStored{Err: d.store.change(func(s *stored) { s.Left, s.Owed = a.Left, a.Owed })})
	case node.StoreStandby:
		forgets, err = "the standby", d.store.change(func(s *stored) { s.Standby = a.On })
	case node.StoreWitness:
		forgets, err = "which etcd cluster is the witness", d.store.change(func(s *stored) { s.Witness, s.Beat = a.Cluster, a.Beat })
	}
	if err != nil {
		d.log.Error("a setting cannot be stored and will be forgotten at the next start", "what", forgets, "err", err)
	}
}

// batch has things that are waiting to be stored. They are written together, because each write waits for the disk. Safe for
// concurrent use.
type batch[T any] struct {
	mu      sync.Mutex // guards the fields below
	waiting []T
	called  bool // a writer has been called and has not taken them yet
}

// add adds a thing. It calls a writer for all that wait, unless one has been called already; call reports whether a
// writer will come.
func (b *batch[T]) add(thing T, call func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, thing)
	b.called = b.called || call()
}

// size returns how many are waiting.
func (b *batch[T]) size() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting)
}

// take removes and returns all that are waiting.
func (b *batch[T]) take() []T {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.waiting
	b.waiting, b.called = nil, false
	return all
}

// keepTokens stores the waiting tokens.
func (d *daemon) keepTokens() {
	all := d.tokens.take()
	err := d.store.setToken(all...)
	var results node.TokensStored
	for _, a := range all {
		results = append(results, node.TokenStored{Claim: a.Claim, Token: a.Token, Bind: a.Bind, Err: err})
	}
	d.post(results)
}
