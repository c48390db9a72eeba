package executor

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file puts a claim's resources on the host, keeps them there while the permission is renewed, and removes them. It reads the clock
// again between any two steps, because this process may have been frozen past its deadline since the node made its decision.

// Resource is something that a host may have only while it holds a claim, such as the VIPs or the virtual routes. No method may block.
type Resource interface {
	// Acquire puts the resource in place, or repairs it. If it returns an error, the node gives the claim up.
	Acquire(c *Claim) error
	// Extend makes the resource last until the current deadline of each of these held claims. It returns the claims for which that has
	// succeeded, in their original order, and may reuse the slice for the result. The other claims get a call of Acquire later.
	Extend(all []*Claim) []*Claim
	// Release removes the resource, and may be called even if it was never acquired. If it returns an error, the node tries again, and
	// does not give its permission back meanwhile.
	Release(c *Claim) error
	// Verify is called after all resources of the claim have been released. It returns nil if this one is gone. See also [ErrPending].
	Verify(c *Claim) error
	// KernelEnds reports whether the kernel ends the resource by itself, even while this process is frozen. Such a resource is extended
	// only once a second. Any other has to know the exact deadline, so it is also extended at each renewal of the permission.
	KernelEnds() bool
}

// Parting is implemented by a Resource that has to send something to the clients before the VIPs are blocked, such as TCP resets.
type Parting interface {
	// Part is called just before the gate is shut, but only if the permission has not ended. If Part is slow, the gate still shuts by
	// itself at the claim's deadline. addrs are the addresses that are leaving this host. A call of Release follows.
	Part(c *Claim, addrs []holding.Address)
}

// Untimed can be embedded in a Resource that does no harm after the permission has ended, and is gone as soon as Release returns. Such a
// resource only has to implement Acquire and Release.
type Untimed struct{}

// Extend has nothing to do.
func (Untimed) Extend(all []*Claim) []*Claim { return all }

// Verify has nothing to do.
func (Untimed) Verify(*Claim) error { return nil }

// KernelEnds is true, because nothing has to end.
func (Untimed) KernelEnds() bool { return true }

// ErrPending is returned by Verify if the resource is still being released in the background. The executor then tells the node nothing, so
// the resource itself has to post [node.AddressesDone] when it has finished.
var ErrPending = errors.New("the resource group is still being released")

// Journal records in the run directory which claims may have something on this host. If this process dies, the next one removes what the
// journal lists, and then releases those claims (S13). So the journal may list too much, but never too little: a claim is recorded before
// its first effect, and forgotten only after its resources have been removed.
type Journal interface {
	// Knows reports whether the claim is listed.
	Knows(claim string) bool
	// Record adds the claims that are not listed yet, in a single write.
	Record(claims ...*Claim) error
	// RecordAddresses adds the current addresses of a listed claim, which a reload may have changed.
	RecordAddresses(c *Claim) error
	// Settle notes that the previous holder's guarded services can no longer be running. If this process dies, the next holder then need
	// not wait for them (S8).
	Settle(claim string)
	// Forget removes a claim from the list.
	Forget(claim string)
}

var errLate = fmt.Errorf("%w: solovip was stalled until after this node's permission had expired", arbiter.ErrLate)

// recordAll adds all claims that the queued actions are about to take to the journal, so that hundreds of them need only one write. It can
// ignore an error, because each claim is recorded again before its first effect, and the error is reported then.
func (x *Executor) recordAll() {
	var fresh []*Claim
	for _, action := range x.actions {
		if a, is := action.(node.AddAddresses); is && !x.Journal.Knows(a.Claim) {
			fresh = append(fresh, x.Claims.Claim(a.Claim))
		}
	}
	if len(fresh) > 1 {
		_ = x.Journal.Record(fresh...)
	}
}

// hold carries out a batch of AddAddresses, which the node sends both to take a claim and, regularly, to keep it. Most claims are already
// held, so hold first extends their resources all together, and reports those claims in a single event. The remaining claims are new, or
// could not be extended. They take the slower way through acquire, one by one.
func (x *Executor) hold(all []node.AddAddresses) {
	now := x.Clock.Now()
	extended := make([]*Claim, 0, len(all))
	for _, a := range all {
		if c := x.Claims.Claim(a.Claim); c.Held && c.ungated == nil && !Late(a.Until, now) && x.Journal.Knows(c.Name) {
			c.Until, c.Without = a.Until, a.Without
			extended = append(extended, c)
		}
	}
	for _, r := range x.resources {
		extended = r.Extend(extended)
		now = x.Clock.Now() // this process may have been frozen
		extended = slices.DeleteFunc(extended, func(c *Claim) bool { return Late(c.Until, now) })
	}
	done := make(node.AddressesExtended, 0, len(extended))
	for _, a := range all {
		// extended is in the same order as all, so only its next entry can match.
		if len(done) < len(extended) && extended[len(done)].Name == a.Claim {
			done = append(done, a.Claim)
			continue
		}
		x.Post(node.AddressesDone{Claim: a.Claim, On: true, Err: x.acquire(a)})
		x.Clock.Beat()
	}
	if len(done) > 0 {
		x.Post(done)
	}
}

// acquire puts the resources of a claim in place, one after the other. It stops at the first error, or when the permission has ended. It
// undoes nothing then, because the node reacts to the error by giving the claim up.
func (x *Executor) acquire(a node.AddAddresses) error {
	c := x.Claims.Claim(a.Claim)
	if c.ungated != nil { // without a gate, nothing would block the VIPs if this process froze
		return c.ungated
	}
	if Late(a.Until, x.Clock.Now()) {
		return errLate
	}
	if err := x.Journal.Record(c); err != nil {
		return err
	}
	c.Held, c.Until, c.Without = true, a.Until, a.Without
	for _, r := range x.resources {
		if err := r.Acquire(c); Late(c.Until, x.Clock.Now()) {
			return errors.Join(errLate, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Repair acquires the resources of held claims again. Call it when another program has changed them, for example by deleting a VIP. It
// queues an event for the node only if a repair fails. A claim whose release has failed halfway still counts as held, but is not repaired,
// because that would bring back what the release has already removed.
func (x *Executor) Repair(claims []string) {
	for _, name := range claims {
		x.Clock.Beat() // each repair may be slow, because it may read all addresses of the interface
		c := x.Claims.Claim(name)
		if c.leaving {
			continue
		}
		err := x.acquire(node.AddAddresses{Claim: name, Until: c.Until, Without: c.Without})
		// If the interface is gone, the node is about to learn that from an event of its own.
		if err != nil && !errors.Is(err, vip.ErrInterface) {
			x.Post(node.AddressesDone{Claim: name, On: true, Err: err})
		}
	}
}

// renew gives held claims the deadlines to which their gates have just been armed, and passes those deadlines on to the resources that
// the kernel does not end by itself.
func (x *Executor) renew(gates []node.ArmGate) {
	renewed := make([]*Claim, 0, len(gates))
	for _, a := range gates {
		if c := x.Claims.Claim(a.Claim); c.Held && c.ungated == nil {
			c.Until, renewed = a.Until, append(renewed, c)
		}
	}
	for _, r := range x.resources {
		if !r.KernelEnds() {
			now := x.Clock.Now()
			renewed = r.Extend(slices.DeleteFunc(renewed, func(c *Claim) bool { return Late(c.Until, now) }))
		}
	}
}

// part calls the claim's [Parting] resources, for as long as the permission lasts.
func (x *Executor) part(c *Claim) {
	for _, r := range slices.Backward(x.resources) {
		if p, is := r.(Parting); is && c.Permitted(x.Clock.Now()) {
			p.Part(c, x.Placer.Answers(c.Name, c.Addresses()))
		}
	}
}

// release removes the resources of a claim in reverse order, verifies that they are gone, and tells the node the result. If one cannot be
// removed, the claim stays held and stays in the journal, and the node asks again.
func (x *Executor) release(c *Claim) {
	c.leaving = true
	for _, r := range slices.Backward(x.resources) {
		if err := r.Release(c); err != nil {
			x.Post(node.AddressesDone{Claim: c.Name, Err: err})
			return
		}
	}
	c.leaving = false
	c.Held, c.Until, c.Without = false, time.Time{}, nil
	x.Journal.Forget(c.Name)
	var err error
	for _, r := range x.resources {
		err = errors.Join(err, r.Verify(c))
	}
	if !errors.Is(err, ErrPending) {
		x.Post(node.AddressesDone{Claim: c.Name, Err: err})
	}
}
