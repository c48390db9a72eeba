package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/service"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// Normally a node adds the VIPs of a claim first, and then starts its guarded services. Guards with before_address reverse that order: a
// database, for example, has to be promoted before clients can reach it. This file is the phase in which those guards start.
//
// A guard is the configuration block of a service that solovip starts and stops. The token is a number that grows with each new holder, and
// is stored before anything else happens.
//
// c.verdict is the current decision on whether this node may hold the claim. keeper.Needed is true in the modes in which a holder needs
// permission, such as a lease or votes.

// preparing is the first part of the phase Adding. The node renews its permission and reports that it holds the claim, but has no VIP
// yet and sends no adverts, so no client reaches this host.
type preparing struct{}

func (*preparing) is() Phase { return Adding }

// prepare begins to put the claim in place, now that its token is stored.
func (c *claim) prepare(now time.Time) {
	// After a failure, a node leaves the claim to the others for a while. That wait has to end now, or this node would release the claim
	// again as soon as another one became ready.
	c.damping.Chosen()
	if !c.comesEarly() {
		c.add(now)
		return
	}
	// The window limits how many claims move at once. A service may take long to start, so this claim frees its slot for the others.
	c.leaveWindow(now)
	c.enter(now, &preparing{})
	c.phase.settle(now, c)
}

// settle is called whenever the claim is evaluated in this phase. It releases the claim if this node may no longer hold it. Otherwise it
// renews the permission, and goes on to add the VIPs once the early guards are running.
func (*preparing) settle(now time.Time, c *claim) {
	switch {
	case c.verdict.Do != arbiter.Hold:
		c.resign(now)
		return
	// Consults is false only in plain VRRP, and WantNone means that VRRP no longer wants this node to be the master.
	case !c.n.cfg.Mode.Consults() && c.want == arbiter.WantNone:
		// This node sends no adverts yet, so in plain VRRP another one may have taken over. Going on would give two holders.
		c.letGo(now, releaseReason{why: wording.OtherBecameMaster}, "")
		return
	case c.n.keeper.Needed():
		c.armed = c.verdict.Until // the watchdog's deadline is based on this
		c.permission.Renew(now, c.token, c.priority())
		c.again(renewBy(now, c))
	}
	// The state Prepared means that all guards with before_address have started, and the others have not.
	if c.services.Held.State() != service.Prepared {
		return // clients would reach a database that is not promoted yet
	}
	// The record of who last ran the service has to be stored first, because clients write as soon as the VIP is up. Otherwise, if this
	// node crashed, a node with older data could take over without knowing of those writes.
	recorded := c.services.succession.writeRecord(now)
	if recorded {
		c.add(now)
	}
}

// prepares reports whether this node is still starting the guards that come before the claim's address.
func (c *claim) prepares() bool {
	_, is := c.phase.(*preparing)
	return is
}

// unprepared reports whether the holder, this node or a peer, is still starting the guards that come before the address. It sends no
// adverts during that time, so their absence is not a fault. A peer in that phase reports that it holds the claim, while its VRRP state is
// still BACKUP.
func (s claimView) unprepared() bool {
	return s.prepares() || s.peerThat(func(c arbiter.ClaimReport) bool { return c.Holds && c.State == vrrp.StateBackup.String() }) != ""
}

// stillPrepares reports whether another node has the claim, and says that its address waits for guards.
func (c *claim) stillPrepares(node string) bool {
	p := c.n.peers.by[node]
	if p == nil || !c.comesEarly() {
		return false
	}
	r, _ := p.report.Claim(c.cfg.Name)
	return r.Holds && r.Since == 0 // Since is set only once the VIPs are up
}

// comesEarly reports whether some guards of the claim start before its address.
func (c *claim) comesEarly() bool { return c.cfg.Stateful.Early }

// serves reports whether this node has the claim, and its guarded services should run.
func (c *claim) serves() bool {
	// In the short time in which the VIPs are being added, the early guards already run (MayRun), and must not be stopped.
	startedEarly := c.is(Adding) && c.services.Held.MayRun()
	return c.is(Held) || c.prepares() || startedEarly
}
