package hostnet

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/state/runstate"
)

// Journal implements [executor.Journal] with the run state. It records what is about to be put on this host, so that the next run can
// remove it if this one crashes.
type Journal struct {
	*Host
	Token func(claim string) arbiter.Token // returns the highest stored fencing token of a claim
}

// Knows reports whether the run state lists the claim.
func (j Journal) Knows(claim string) bool { return j.Run.Knows(claim) }

// Record adds claims to the run state. It has to succeed before any of their addresses, routes or services take effect.
func (j Journal) Record(claims ...*executor.Claim) error {
	fresh := map[string]runstate.Claim{}
	for _, c := range claims {
		if set := c.Settings; !j.Run.Knows(c.Name) {
			fresh[c.Name] = runstate.Claim{Token: j.Token(c.Name), Gated: j.Gate != nil, Addresses: j.Placer.Wanted(c.Name, set.Addresses), Guards: set.GuardNames()}
			// Listing the routes and rules now saves a separate write for each claim when they are added.
			j.Run.ListExtras(c.Name, j.Run.Data.Extras[c.Name].Join(set.Extras))
		}
	}
	return j.Run.Remember(fresh)
}

// RecordAddresses lists the addresses that are about to be on this host, together with those that already are.
func (j Journal) RecordAddresses(c *executor.Claim) error {
	all := slices.Clip(j.Run.Data.Claims[c.Name].Addresses)
	for _, a := range j.Placer.Wanted(c.Name, c.Settings.Addresses) {
		if !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return j.Run.SetAddresses(c.Name, all)
}

// Settle records in the run state that the wait for the previous holder is over, because that node's guarded services can no longer be
// running.
func (j Journal) Settle(claim string) {
	if err := j.Run.Settle(claim); err != nil {
		j.bg.Log.Warn("solovip's state file in the run directory cannot be written: if this daemon dies, "+
			"the next holder will wait needlessly for guarded services that have already stopped", "claim", claim, "err", err)
	}
}

// Forget removes a released claim from the run state in memory. [Host.Tidy] updates the file later.
func (j Journal) Forget(claim string) { j.Run.Forget(claim) }
