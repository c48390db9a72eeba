package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
)

// With Shape.Database the first claim guards a database, with roles, before_address, stay_out and a rejoin command. Another guard
// comes after the address. This file has the truth about the data, which no node knows.

// database is the state of the database in the whole cluster.
type database struct {
	server    *Host  // the last one that clients could write to; nil: there was none
	changes   int    // how often that has changed while the record had to be right
	excluding uint64 // the ExcludeOthers that was not answered yet; 0: there is none
	// doubted says that something has happened that the record of who last ran does not outlast: see docs/reference/limits.md.
	doubted bool
}

// replica is the database on one host.
type replica struct {
	found   bool  // it is a primary that solovip has not promoted
	stale   bool  // it lacks rows that clients have written
	follows *Host // the primary that it has rejoined since it last was one
}

// rejoinTakes is the longest time that a rejoin command takes.
const rejoinTakes = 3 * time.Second

var (
	errNotPromoted = errors.New("the promotion has failed")
	errNoPrimary   = errors.New("there is no primary to follow")
)

// hasData reports whether the claim guards the database.
func (s Shape) hasData(claim int) bool { return s.Database && claim == 0 }

// FindPrimary makes the database on this host a primary, as before solovip was installed.
func (h *Host) FindPrimary() {
	h.world.note("%s has a primary", h.Name)
	h.replica.found, h.world.data.server = true, h
}

// Primary reports whether the database on this host is a primary.
func (h *Host) Primary() bool { return h.replica.found || h.guards[0].runs }

// WipeWitness makes the witness's host lose its disk.
func (w *World) WipeWitness() {
	w.Store.Wipe()
	w.voter.stop()
	w.voter.forget()
	w.voter.start()
}

// FailPromotions makes all promotions on this host fail until the next calm.
func (h *Host) FailPromotions() { h.trouble.promotionFails = true }

// ClearGuard gives the operator's word that this host has the newest data.
func (h *Host) ClearGuard() {
	if d := h.daemon; d != nil && d.runs() {
		h.world.words++
		d.step(node.ClearGuard{ID: h.world.words, Name: h.claimName(0)})
	}
}

// Exclude has the primary ask for the others to be put out. It goes on without them when that has succeeded.
func (h *Host) Exclude() {
	if d, w := h.daemon, h.world; d != nil && d.runs() && h.answers(0) {
		w.words++
		w.data.excluding = w.words
		d.step(node.ExcludeOthers{ID: w.words, Name: h.claimName(0)})
	}
}

// excluded handles a response of the node, which may be that to Exclude.
func excluded(h *Host, r node.Respond) {
	w := h.world
	if r.ID != w.data.excluding {
		return
	}
	if w.data.excluding = 0; r.Err == nil && w.data.server == h {
		w.data.doubted = w.data.doubted || w.Now < h.risk
		for _, o := range w.Hosts {
			o.replica.stale, o.replica.follows = o != h, nil
		}
	}
}

// promotes has the checker judge a promotion.
func promotes(h *Host) {
	w := h.world
	for _, o := range w.Hosts {
		if o != h && o.replica.found && !w.data.doubted {
			w.problem(OneGuard, "%s promotes its database beside the primary that %s has had from the beginning", h.Name, o.Name)
		}
	}
	h.replica.found, h.replica.follows = false, nil
}

// ordersPromotion notes whether the node has ordered the start of the database.
func ordersPromotion(d *daemon, actions []node.Action) {
	shape := &d.host.world.Shape
	for _, a := range actions {
		if start, is := a.(node.StartGuards); is && !start.Always && shape.hasData(shape.claim(start.Claim)) {
			d.promoting = true
		}
	}
}

// prepares follows the permission of a node whose address waits for its guards.
func prepares(d *daemon, now time.Time, actions []node.Action) {
	g := &d.host.guards[0]
	if g.until.IsZero() {
		return
	}
	for _, a := range actions {
		if arm, is := a.(node.ArmGate); is && d.host.world.Shape.claim(arm.Claim) == 0 {
			g.until = arm.Until
		} else if shut, is := a.(node.ShutGate); is && d.host.world.Shape.claim(shut.Claim) == 0 && now.Before(g.until) {
			g.until = now
		}
	}
	for _, c := range d.node.Snapshot(now).Claims {
		if d.host.world.Shape.claim(c.Name) == 0 && c.Phase == node.Adding.String() {
			g.until = now.Add(time.Duration(c.RemainingMS) * time.Millisecond)
		}
	}
}

// stalled reports whether the address has waited for too long after the start of the guards before it.
func (h *Host) stalled(claim int) bool {
	g := &h.guards[claim]
	return !g.until.IsZero() && g.stop == stop{} && h.world.Now-g.began > handoverLimit
}

// Served returns how often clients have got another database server.
func (w *World) Served() int { return w.data.changes }

// demotes has the checker judge the end of the guards that come before the address.
func demotes(d *daemon) {
	h, w := d.host, d.host.world
	if h.answers(0) {
		w.problem(ReadyFirst, "%s stops the guards that come before the address, and still answers for it", h.Name)
	}
	// A node that has ordered a promotion has made the primary its own. It must demote it when its permission ends (S25).
	if h.replica.found && !w.data.doubted && !d.promoting {
		w.problem(KeepsHealthy, "%s demotes the healthy primary that it has found", h.Name)
	}
	h.replica.found = false
}

// opens has the checker judge a host that clients can reach from now on.
func opens(h *Host) {
	w := h.world
	w.data.doubted, h.guards[0].until = w.data.doubted || w.Now < h.risk, time.Time{}
	if !h.guards[0].ready {
		w.problem(ReadyFirst, "%s puts the address on before its database is promoted", h.Name)
	}
	if h.replica.stale && !w.data.doubted {
		w.problem(FreshData, "%s serves stale data: %s has the newest", h.Name, w.data.server.Name)
	}
	if last := w.data.server; last != nil && last.replica.follows != h {
		last.replica.stale = true
	}
	if w.data.server != h && !w.data.doubted {
		w.data.changes++
	}
	w.data.server, w.data.excluding, h.replica.stale = h, 0, false
}

// rejoin runs the rejoin command. It succeeds if the host follows a primary in the end, which is not about to go on alone.
func rejoin(d *daemon, a node.Rejoin) {
	h, w := d.host, d.host.world
	d.host.after(w.upTo(rejoinTakes), func() {
		err, primary := errNoPrimary, w.Host(a.Holder)
		if primary.runsGuard(0) && primary.guards[0].ready && !primary.replica.stale && w.data.excluding == 0 && h.daemon == d {
			err, h.replica.stale, h.replica.follows = nil, false, primary
			w.note("%s follows %s", h.Name, primary.Name)
		}
		d.receive(internal, func() { d.step(node.RejoinDone{Claim: a.Claim, Err: err}) })
	})
}

// seeRole reports the role of a database that the node has not promoted.
func seeRole(d *daemon) {
	h := d.host
	if !h.world.Shape.Database || h.guards[0].runs {
		return
	}
	if !h.replica.found {
		d.step(node.RoleSeen{Claim: h.claimName(0), Role: arbiter.RoleStandby})
		return
	}
	d.step(node.RoleSeen{Claim: h.claimName(0), Role: arbiter.RolePrimary})
	d.step(node.GuardsDone{Claim: h.claimName(0), Stray: true})
}

// tendData is what an operator does when no database serves, but only where the record cannot tell which one may.
func tendData(d *daemon) {
	h, w := d.host, d.host.world
	if !w.Shape.Database || !w.tended || slices.ContainsFunc(w.Hosts, func(o *Host) bool { return w.planned(o) && o.Primary() }) {
		return
	}
	if first := d.node.Snapshot(h.boot()).Claims; w.data.doubted || h == w.data.server && len(first) > 0 && first[0].LastRan == "" {
		h.ClearGuard()
	}
}

// faultData makes promotions fail, or has the primary go on alone.
func faultData(w *World, h *Host) {
	if w.chance(2) {
		h.Exclude()
		return
	}
	w.note("%s: promotions fail", h.Name)
	h.FailPromotions()
	w.ends(func() { h.trouble.promotionFails = false })
}

// beginData lets one host have a primary, and start solovip late.
func beginData(w *World) {
	w.faults = append(w.faults, faultData, faultData)
	primary := w.Hosts[w.Rand.IntN(w.Shape.Nodes)]
	primary.FindPrimary()
	for _, h := range w.Hosts[:w.Shape.Nodes] {
		late := 3 * time.Second
		if h == primary {
			late = 20 * time.Second
		}
		w.during(w.upTo(late), h.Start)
	}
}
