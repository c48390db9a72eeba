package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/wording"
)

// A service with roles, such as PostgreSQL, runs on every node, as the primary or as a standby (a replica). The node that holds its claim
// promotes the local server to primary.
//
// After a boot, or when solovip is put in front of a running database, one server may already be a healthy primary although solovip has not
// promoted it. This file handles that situation. The primary is left running and its node gets the claim, because promoting a different
// server would create two primaries or lose writes.
//
// services.Always runs the server, and services.Held promotes it. So Held.MayRun is true if this node may have promoted its server.
//
// The members share a record of which node last ran the service as the holder (services.succession). That record can "keep out" a node
// whose data may be outdated, which forbids the node to take the claim.

// RoleSeen is an event that reports the role of a claim's services on this host. It arrives after each check while this node has not
// promoted them.
type RoleSeen struct {
	Claim string
	Role  arbiter.Role
	Warns string // a guard whose role command has warned; empty means none
}

func (RoleSeen) event() {}

// roles is what this node has observed about a service with roles that it has not promoted itself.
type roles struct {
	c      *claim
	seen   arbiter.Role
	warns  string    // as in RoleSeen
	first  time.Time // when a role was first seen
	served bool      // some node has run the service as the holder since this node started the claim
}

// headStart is how long a node that has just started leaves the claim to the node that last ran the service, which has the newest data. It
// is also how long a node that finds a primary running on its own host keeps that primary while it tries to get the claim.
const headStart = 10 * time.Second

// see notes a role.
func (r *roles) see(now time.Time, role arbiter.Role) {
	r.seen = role
	if r.first.IsZero() {
		r.first = now
	}
}

// reconcile records that some node has started the service as the holder, which ends the head start.
func (r *roles) reconcile(now time.Time) {
	if r.c.services.Held.MayRun() { // this node promotes them, so what it saw before is out of date
		r.seen = arbiter.RoleUnknown
		r.warns = ""
		r.served = true
	}
	// A peer reports Guards while it has started or promoted the service as the holder. The record's Node is empty until solovip has
	// promoted the service somewhere.
	runElsewhere := r.c.at(now).peerThat(func(c arbiter.ClaimReport) bool { return c.Guards }) != ""
	if runElsewhere && r.c.services.succession.last().Node != "" {
		r.served = true
	}
}

// inHeadStart reports whether the head start that began at the given time still lasts. The head start ends early once some node has run the
// service as the holder. Twice Timing.Wait is added, because permissions from before the start may have to expire before any node can take
// the claim. While the head start lasts, s.early has the claim evaluated again at its end.
func (r *roles) inHeadStart(s claimView, began time.Time) bool {
	return !r.served && s.early(began.Add(headStart+2*s.n.cfg.Timing.Wait))
}

// spares reports whether to leave a primary running that this node has not promoted. Once there is a record of who last ran the service,
// that applies only while this node has the claim or may be about to take it.
func (r *roles) spares(s claimView) bool {
	switch record := &s.services.succession; {
	case r.seen != arbiter.RolePrimary || s.services.Held.MayRun():
		return false
	case record.last().Node == "":
		return true // solovip has just been put in front of a running database, and a demotion would take that down
	case record.keepsOut():
		return false // another node has been promoted since, so this would be a second primary
	}
	// serves says that this node has the claim, so its primary is the one that solovip would promote anyway.
	return s.serves() || r.inHeadStart(s, r.first)
}

// reported returns the role to report to the other nodes. A primary that is about to be demoted is reported as unknown, so that they do
// not wait for it.
func (r *roles) reported(s claimView) arbiter.Role {
	if r.seen == arbiter.RolePrimary && !r.spares(s) {
		return arbiter.RoleUnknown
	}
	return r.seen
}

// bars explains why the roles require this node to leave the claim to others. It returns the zero Reason if they do not.
func (r *roles) bars(s claimView) arbiter.Reason {
	guard := s.cfg.Stateful.Guard
	last := s.services.succession.last().Node
	if !s.cfg.Stateful.Roles || s.services.Held.MayRun() {
		return arbiter.Reason{}
	}
	// A peer reports its Role only while it has not promoted the server itself, so this finds a primary that the peer has found running. In
	// the cases below, Idle means that this node has not begun to take the claim.
	other := s.peerThat(func(c arbiter.ClaimReport) bool { return c.Role == arbiter.RolePrimary })
	primary := r.seen == arbiter.RolePrimary
	twoPrimaries := other != "" && primary
	primaryElsewhere := other != "" && !primary
	switch {
	case twoPrimaries && s.is(Idle):
		// Nothing shows which one has the newer data, and the wrong choice would lose it.
		return wording.TwoPrimaries(guard, other).Reason(arbiter.ReasonManual)
	case primaryElsewhere && (s.is(Idle) || r.seen == arbiter.RoleStandby):
		// A promotion here would make a second primary.
		return wording.PrimaryElsewhere(guard, other).Reason(arbiter.ReasonOther)
	case !s.is(Idle): // the remaining cases only keep a node from beginning a take
	case primary, last == s.n.cfg.Name: // this node has the newest data
	case !s.services.Always.Up():
		return wording.ServerNotUp(guard).Reason(arbiter.ReasonOther)
	case last == "":
		return r.firstRun(s)
	case s.n.peers.isNode(last) && r.inHeadStart(s, s.n.started):
		// After a power failure of all nodes, a replica that boots first might lack the last writes.
		return wording.HeadStart(last, guard).Reason(arbiter.ReasonWaiting)
	}
	return arbiter.Reason{}
}

// firstRun explains why this node must not make the very first promotion, or returns the zero Reason if it may. A standby is promoted only
// after every peer has reported that its server is a standby too. A silent peer is not enough: solovip may be stopped on that host while
// its database is running as the primary.
func (r *roles) firstRun(s claimView) arbiter.Reason {
	guard := s.cfg.Stateful.Guard
	switch {
	case r.seen == arbiter.RolePrimary || s.services.succession.chosen: // chosen: an operator has picked this node
		return arbiter.Reason{}
	case r.seen != arbiter.RoleStandby:
		return wording.RoleUnknown(guard).Reason(arbiter.ReasonOther)
	}
	for _, name := range s.n.peers.nodes {
		p := s.n.peers.by[name]
		said, _ := p.report.Claim(s.cfg.Name)
		shownStandby := said.Role == arbiter.RoleStandby && s.hears(p)
		if !shownStandby { // it may be the primary, and this node would become a second one
			return wording.PrimaryMayBeElsewhere(name, guard, s.n.cfg.Name).Reason(arbiter.ReasonManual)
		}
	}
	if s.cfg.Stateful.StayOut { // nodes with old data must stay out, but without a record only an operator knows which those are
		return wording.NoPrimaryYet(guard).Reason(arbiter.ReasonManual)
	}
	return arbiter.Reason{}
}
