package executor

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/internal/core/grant"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// Resource is something that a host has only while it holds a claim. No method may block.
type Resource interface {
	// Acquire puts it in place, or repairs it. After an error the claim is let go.
	Acquire(c *Claim) error
	// Extend makes it last until the present deadlines of these held claims. It returns those for which it has, in their order, and
	// may use the slice for that. The others get Acquire at the next occasion.
	Extend(all []*Claim) []*Claim
	// Release removes it, also if it was never acquired. After an error the node asks again, and does not release the claim.
	Release(c *Claim) error
	// Verify is called when all resources are released. It returns nil if this one is gone.
	Verify(c *Claim) error
	// KernelEnds reports whether the kernel ends it by itself, also while this process is frozen. Then it is extended only once a
	// second. Otherwise it has to know the exact deadline, and is also extended at each renewal of the permission.
	KernelEnds() bool
}

// Parting is a Resource that has a last word for the clients of a claim.
type Parting interface {
	// Part is called before the gate is shut, and only while the permission lasts. The gate still shuts by itself at the claim's
	// deadline. Release follows. addrs are the addresses that leave this host.
	Part(c *Claim, addrs []holding.Address)
}

// Untimed completes a Resource that is harmless without permission, and is gone when Release returns.
type Untimed struct{}

// Extend has nothing to do.
func (Untimed) Extend(all []*Claim) []*Claim { return all }

// Verify has nothing to do.
func (Untimed) Verify(*Claim) error { return nil }

// KernelEnds is true, because nothing has to end.
func (Untimed) KernelEnds() bool { return true }

// ErrPending is returned by Verify if the resource is still being released. Its owner posts [node.AddressesDone] when that has ended.
var ErrPending = errors.New("the resource group is still being released")

// Journal is the run state: what a successor has to clean up if this process dies. It may list too much, but never too little.
type Journal interface {
	Knows(claim string) bool
	// Record lists those of the claims that it does not know, in one write.
	Record(claims ...*Claim) error
	// RecordAddresses adds the present addresses of a claim that it knows.
	RecordAddresses(c *Claim) error
	// Settle notes that the guarded services of the previous holder can no longer run.
	Settle(claim string)
	Forget(claim string)
}

var errLate = fmt.Errorf("%w: solovip was stalled until after this node's permission had expired", grant.ErrLate)

// recordAll records the claims that are about to be taken, in a single write. If that fails, each claim tries again when its turn
// comes, and reports the error.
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

// hold extends the resources of the claims that have all of them, and acquires those of the others.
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

// acquire puts the resources of a claim in place. It checks the deadline before and after each, because this process may have been
// frozen since the decision.
func (x *Executor) acquire(a node.AddAddresses) error {
	c := x.Claims.Claim(a.Claim)
	if c.ungated != nil {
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

// Repair acquires the resources of held claims again, after somebody else has changed them. It queues an event for each failure.
func (x *Executor) Repair(claims []string) {
	for _, name := range claims {
		x.Clock.Beat() // each one may read all addresses of the interface
		c := x.Claims.Claim(name)
		err := x.acquire(node.AddAddresses{Claim: name, Until: c.Until, Without: c.Without})
		if err != nil && !errors.Is(err, vip.ErrInterface) { // the event of the deleted interface follows
			x.Post(node.AddressesDone{Claim: name, On: true, Err: err})
		}
	}
}

// renew gives held claims the deadlines to which their gates were just armed.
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

// part gives the resources of a claim their last word.
func (x *Executor) part(c *Claim) {
	for _, r := range slices.Backward(x.resources) {
		if p, is := r.(Parting); is && c.Permitted(x.Clock.Now()) {
			p.Part(c, x.Placer.Answers(c.Name, c.Addresses()))
		}
	}
}

// release removes the resources of a claim for good, and tells the node the result.
func (x *Executor) release(c *Claim) {
	for _, r := range slices.Backward(x.resources) {
		if err := r.Release(c); err != nil {
			x.Post(node.AddressesDone{Claim: c.Name, Err: err})
			return
		}
	}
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
