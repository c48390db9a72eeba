package node

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/service"
	"github.com/solovip/solovip/internal/core/wording"
	"github.com/solovip/solovip/vrrp"
)

// preparing is the part of Adding in which the guards that come before the address are started. The node renews its permission, and
// tells the others that it holds the claim. Nothing draws a client to this host yet.
type preparing struct{}

func (*preparing) is() Phase { return Adding }

// prepare begins to put the claim in place, now that its token is stored.
func (c *claim) prepare(now time.Time) {
	c.damping.Chosen()
	if !c.comesEarly() {
		c.add(now)
		return
	}
	c.leaveWindow(now) // a service may take long to start
	c.enter(now, &preparing{})
	c.phase.settle(now, c)
}

func (*preparing) settle(now time.Time, c *claim) {
	switch {
	case c.verdict.Do != arbiter.Hold:
		c.resign(now)
		return
	case !c.n.cfg.Mode.Consults() && c.want == arbiter.WantNone:
		// This node sends no adverts yet, so in plain VRRP another one may have taken over. Going on would give two holders.
		c.letGo(now, releaseReason{why: wording.OtherBecameMaster}, "")
		return
	case c.n.keeper.Needed():
		c.armed = c.verdict.Until // the watchdog goes by it
		c.permission.Renew(now, c.token, c.priority())
		c.again(renewBy(now, c))
	}
	if c.services.Held.State() != service.Prepared {
		return // clients would reach a database that is not promoted yet
	}
	// Clients write as soon as the address is on. Without the record a node with older data could take over afterwards.
	recorded := c.services.succession.writeRecord(now)
	if recorded {
		c.add(now)
	}
}

// prepares reports whether the claim's address waits for guards.
func (c *claim) prepares() bool {
	_, is := c.phase.(*preparing)
	return is
}

// unprepared reports whether the holder's address waits for guards, here or on another node. It sends no adverts meanwhile.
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
	return r.Holds && r.Since == 0
}

// comesEarly reports whether some guards of the claim start before its address.
func (c *claim) comesEarly() bool { return c.cfg.Stateful.Early && Lagging(c.n) == "" }

// serves reports whether this node has the claim, and its guarded services should run.
func (c *claim) serves() bool {
	startedEarly := c.is(Adding) && c.services.Held.MayRun()
	return c.is(Held) || c.prepares() || startedEarly
}
