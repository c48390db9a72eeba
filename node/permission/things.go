package permission

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// A permission is for the name of a claim, but the files of two nodes may have the same address or service in
// claims of different names. So each holder's record at the witness lists what it has by its claims: a node can
// see who has an address even if it hears no other node. And a promise of a claim covers everything that is in it.

// Consists sets which addresses and guarded services the claim has in this node's configuration.
func (c *Claim) Consists(of []string) {
	in := c.k.in
	for _, thing := range c.things {
		if in[thing] = slices.DeleteFunc(in[thing], func(o *Claim) bool { return o == c }); len(in[thing]) == 0 {
			delete(in, thing)
		}
	}
	for _, thing := range of {
		in[thing] = append(in[thing], c)
	}
	c.things, c.has = of, strings.Join(of, " ")
	if c.k.lease != nil {
		c.k.lease.Consists(c.name, of)
	}
}

// Has sets which of them are on this node, or are being put on now.
func (c *Claim) Has(now time.Time, things []string) {
	c.has = strings.Join(things, " ")
	if c.k.lease != nil && c.k.lease.Has(c.name, things) {
		c.k.lease.Hasten(now)
	}
}

// Differ reports whether the witness shows that the nodes' files have something in claims of different names.
func (k *Keeper) Differ() bool { return k.lease != nil && k.lease.Differ() }

// Elsewhere returns the record of another node that has the thing, or may still have it, in a claim of another
// name; false: none is known.
func (c *Claim) Elsewhere(now time.Time, thing string) (witness.ClaimRecord, bool) {
	if c.k.lease == nil {
		return witness.ClaimRecord{}, false
	}
	return c.k.lease.Elsewhere(now, c.name, thing)
}

// Unrecorded reports whether the claim's permission does not cover the thing yet: no record of this node at the witness lists it, or it was
// not named when the voters were asked. Until then another node may take the thing in a claim of another name.
func (c *Claim) Unrecorded(now time.Time, thing string) bool {
	by := c.Grant(now).By
	if by == arbiter.ByNothing || by == arbiter.ByWord {
		return false
	}
	if node, _ := c.k.promises.taken(now, arbiter.Request{From: c.k.set.Name, Claim: c.name, Has: thing}); node != "" {
		return true
	}
	if by == arbiter.ByLease {
		return !c.k.lease.Lists(thing)
	}
	return !slices.Contains(strings.Fields(c.covered), thing)
}

// MayMissRecords reports whether the claim is held by a lease from a witness that may have lost the records of other holders. A node whose
// record is lost keeps its addresses and services until its lease ends, although [Claim.Elsewhere] does not show them.
//
// The doubt lasts for one wait. It begins when the witness is wiped or restarted, gets a new leader, answers after a long silence, or
// answers this process for the first time. since is that moment.
func (c *Claim) MayMissRecords(now time.Time) (since time.Time, may bool) {
	l := c.k.lease
	if c.Grant(now).By != arbiter.ByLease || l.Watched(now) {
		return time.Time{}, false
	}
	return l.WatchedAt().Add(-l.LongestWait()), true
}

// hasElsewhere returns the claim of another name in which this node has, or is about to have, something that r
// asks for; empty: there is none.
func (c *Claim) hasElsewhere(r arbiter.Request) string {
	for thing := range strings.FieldsSeq(r.Has) {
		for _, o := range c.k.in[thing] {
			if o != c && o.heldOrAsked() && slices.Contains(strings.Fields(o.has), thing) {
				return o.name
			}
		}
	}
	return ""
}

// heldOrAsked reports whether this node has the claim, or may get it from any source at any moment.
func (c *Claim) heldOrAsked() bool {
	asksVoters := c.votes != nil && c.votes.ballot.Running()
	asksBucket := c.bucket != nil && !c.bucket.since.IsZero()
	return c.busy || c.Doubtful() || asksVoters || asksBucket
}

// Unavailable says why a node that asks for the claim could not take it, as far as this node knows: an address or service
// of it is in another claim that is held. Empty: there is no such reason.
func (c *Claim) Unavailable(now time.Time, r arbiter.Request) string {
	if in := c.hasElsewhere(r); in != "" {
		return "this node already holds one of the same addresses or services, as part of " + in +
			": configure the same instances and sync groups on all nodes"
	}
	if c.k.promises == nil {
		return ""
	}
	return c.k.promises.elsewhere(now, r)
}

// elsewhere says to whom something that r asks for is promised in a claim of another name; empty: to nobody.
func (p *Promises) elsewhere(now time.Time, r arbiter.Request) string {
	node, claim := p.taken(now, r)
	if node == "" {
		return ""
	}
	return fmt.Sprintf("this member has already voted for %s to hold one of the same addresses or services, as part of %s: "+
		"configure the same instances and sync groups on all nodes", node, claim)
}

// taken returns the node to which something that r asks for is promised in a claim of another name, and that
// claim; empty: there is none.
func (p *Promises) taken(now time.Time, r arbiter.Request) (node, claim string) {
	for thing := range strings.FieldsSeq(r.Has) {
		for _, other := range p.in[thing] {
			g := p.given[other]
			if other != r.Claim && g.to != r.From && now.Before(g.until) && slices.Contains(strings.Fields(g.has), thing) {
				return g.to, other
			}
		}
	}
	return "", ""
}

// keep notes what is in a promised claim.
func (p *Promises) keep(now time.Time, r arbiter.Request) {
	for thing := range strings.FieldsSeq(r.Has) {
		if !slices.Contains(p.in[thing], r.Claim) {
			in := slices.DeleteFunc(p.in[thing], func(claim string) bool { return !now.Before(p.given[claim].until) })
			p.in[thing] = append(in, r.Claim)
		}
	}
}
