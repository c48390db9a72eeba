package executor

import (
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/placer"
)

// This file makes a claim's VIPs a [Resource], so that the executor acquires and releases them like everything else that a claim has.

// Placer adds, extends and removes the addresses of claims in the kernel. [placer.Placer] implements it, and documents the methods.
type Placer interface {
	Hold(claim string, want []holding.Address, lifetime func() time.Duration) error
	Extend(claims []placer.Extension) map[string]bool
	Drop(claim string, all []holding.Address) (off []holding.Address, err error)
	Answers(claim string, all []holding.Address) []holding.Address
	Moved(claim string, a holding.Address) bool
}

// PlacerClaims returns the configured claims in the form that [placer.Placer.Configure] expects.
func PlacerClaims(s *settings.Settings) []placer.Claim {
	var all []placer.Claim
	for _, name := range slices.Sorted(maps.Keys(s.Claims)) {
		c := placer.Claim{Name: name}
		for _, in := range s.Claims[name].Instances {
			set := s.Instances[in]
			c.Instances = append(c.Instances, placer.Instance{Name: in, Addresses: set.Addresses, Owner: set.Owner})
		}
		all = append(all, c)
	}
	return all
}

// addresses is the one Resource that every claim has: its VIPs. It leaves the work to the Placer, and only supplies the lifetimes.
type addresses struct {
	placer Placer
	gate   Gate
	clock  Clock
}

func (r addresses) Acquire(c *Claim) error {
	// The placer keeps this function, and calls it again whenever it restores a missing address. The function therefore checks the
	// permission each time. Otherwise a process that wakes from a freeze would put back the addresses that have expired meanwhile.
	return r.placer.Hold(c.Name, c.Addresses(), func() time.Duration {
		if now := r.clock.Now(); c.Permitted(now) {
			return c.Lifetime(now)
		}
		return 0
	})
}

func (r addresses) Extend(all []*Claim) []*Claim {
	now := r.clock.Now()
	due := make([]placer.Extension, 0, len(all))
	for _, c := range all {
		due = append(due, placer.Extension{Claim: c.Name, Want: c.Addresses(), For: c.Lifetime(now)})
	}
	extended := r.placer.Extend(due)
	return slices.DeleteFunc(all, func(c *Claim) bool { return !extended[c.Name] })
}

func (r addresses) Release(c *Claim) error {
	off, err := r.placer.Drop(c.Name, c.Settings.Addresses)
	if err != nil {
		return err
	}
	return Unguard(r.gate, off)
}

// Verify has nothing to check, because Placer.Drop has already read the interface back, and fails if an address is left.
func (addresses) Verify(*Claim) error { return nil }

// KernelEnds is true because the gate blocks the addresses at the deadline, and their lifetimes run out.
func (addresses) KernelEnds() bool { return true }
