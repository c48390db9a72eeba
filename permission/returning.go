package permission

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// returning is the side of the node that leaves a parting vote: see parting.go. When it is back it takes nothing until the vote has ended.
// Its disk has the vote as an open-ended promise with a limit, so a release that knows no such vote waits, too.
type returning struct {
	k       *Keeper
	out     arbiter.PartingVote // the vote that may still count; zero: none
	to      Debt                // with out: the node that has it, and the run to which it was given
	free    time.Time           // with out: when it has ended for certain; zero: before Start
	unknown bool                // the disk is new, so a vote may be out if the members are a pair
	given   arbiter.PartingVote // the vote that this run leaves
	exitBy  time.Time           // with given: how long this node waits for its disk and for its successor
}

// partWithin is how much a parting vote may delay a stop.
const partWithin = time.Second

// offer returns the vote that this node would leave now; zero: none.
func (r *returning) offer() arbiter.PartingVote {
	k, v := r.k, r.k.set.Parting
	if len(k.nodes) != 1 || k.set.Witness || !k.Needed() || !v.Always && len(k.witnesses) != 1 {
		return arbiter.PartingVote{}
	}
	v.For, v.Bind = cmp.Or(v.For, PartingFor), max(k.configured().Wait, k.set.Timing.Wait, k.others[k.nodes[0]].wait)
	return v
}

// start begins the wait for a vote that a previous run has left.
func (r *returning) start(now time.Time) {
	if r.out.For == 0 {
		return
	}
	r.free = now.Add(witness.WaitFor(r.out.For+r.out.Bind, overtakesFor)) // the vote may have arrived late
	r.k.roll.leans = r.free                                               // the other node holds by the present list of members
}

// part begins to leave a vote, if the other node could use it, and reports whether it has.
func (r *returning) part(now time.Time) bool {
	k, v := r.k, r.offer()
	peer, w := k.parting.peer(), k.parting.witness()
	if v.For == 0 || k.left || k.started.IsZero() || peer.Run == 0 || peer.leaving || !r.hears(now, peer.by.Name) {
		return false
	}
	// A witness that has died gives no notice. If its next run met this node only, the vote would cost all its time.
	if !v.Always && (w.Run == 0 || !w.leaving && !r.hears(now, w.by.Name)) {
		return false
	}
	to, both := Debt{peer.by, peer.Run}, v
	if r.out.For > 0 { // the disk has to cover the earlier vote, too
		if r.to.Member != peer.by {
			return false
		}
		to.Start, both = 0, arbiter.PartingVote{For: max(v.For, r.out.For), Bind: max(v.Bind, r.out.Bind), Always: v.Always || r.out.Always}
	}
	r.given, r.exitBy = v, now.Add(partWithin)
	r.store(both, to)
	return true
}

// hears reports whether a member is heard at present.
func (r *returning) hears(now time.Time, name string) bool {
	_, heard := r.k.roll.HeardSince(now, name)
	return heard
}

func (r *returning) store(v arbiter.PartingVote, to ...Debt) {
	r.k.storing++
	r.k.emit(StoreLeft{Left: v.For > 0, Owed: to, Parting: v})
}

// lingers reports whether this node, which leaves a vote, should not exit yet. The vote cannot be used to take a claim. So if the third
// voter may be away, the other node needs a promise for each claim that it has not taken yet.
func (r *returning) lingers(now time.Time) bool {
	k := r.k
	untaken := func(c arbiter.ClaimReport) bool { return !c.Holds && c.Barred == "" }
	peer := k.others[k.parting.peer().by.Name]
	needed := (r.given.Always || k.parting.witness().leaving) && peer != nil && slices.ContainsFunc(peer.claims, untaken)
	return now.Before(r.exitBy) && (k.storing > 0 || needed)
}

// leaves returns the vote for this node's last report; zero: there is none.
func (r *returning) leaves() arbiter.PartingVote {
	if r.k.leaving != parted {
		return arbiter.PartingVote{}
	}
	return r.given
}

// settle ends the wait.
func (r *returning) settle(now time.Time) {
	k := r.k
	if k.started.IsZero() || k.leaving != notLeft {
		return
	}
	if v := r.offer(); r.unknown && v.For > 0 && now.Sub(k.started) < v.For {
		r.unknown, r.out, r.to = false, v, k.nodesAnd(nil)[0]
		r.start(k.started)
		r.store(r.out, r.to)
	}
	if r.out.For == 0 {
		return
	}
	if wait, ended := r.ended(); ended {
		r.free = earliest(r.free, now.Add(wait))
	}
	if !now.Before(r.free) {
		r.forget()
		r.store(arbiter.PartingVote{})
	}
}

// ended reports whether a member has said that the vote counts no more, and how long a permission may still rest on it.
func (r *returning) ended() (wait time.Duration, is bool) {
	k, self := r.k, r.k.set.Name
	peer, w := k.parting.last[r.to.Name], k.parting.witness()
	switch {
	case peer.by != r.to.Member:
	case peer.Run == 0: // it counts no such vote, but its previous run may have
		return r.out.Bind, true
	case k.parting.named(peer.Parting, self) != k.disk.start:
	case peer.Run == r.to.Start:
		return 0, true
	default:
		return r.out.Bind, true
	}
	// The witness's notice would name this run, and so not the one that left the vote. Its last reports are that notice.
	return r.out.Bind, !r.out.Always && !w.leaving && k.parting.named(w.Parting, self) == k.disk.start
}

// forget ends the wait without a write.
func (r *returning) forget() {
	if r.out.For > 0 {
		r.k.roll.leans = time.Time{}
	}
	r.out, r.to, r.free, r.unknown = arbiter.PartingVote{}, Debt{}, time.Time{}, false
}

// writeOff accepts an operator's word that the members that are not heard are off. It returns the node that was waited for; empty: none.
func (r *returning) writeOff(now time.Time) string {
	if r.out.For == 0 || r.hears(now, r.to.Name) {
		return ""
	}
	r.free = now
	return r.to.Name
}

// bar says why this node takes nothing; zero: no vote is out. In a mode without permission Keeper.Exclusion protects the former cluster.
func (r *returning) bar(now time.Time) arbiter.Reason {
	if r.out.For == 0 || !r.k.Needed() || !r.free.IsZero() && !now.Before(r.free) {
		return arbiter.Reason{}
	}
	peer, left := r.to.Name, secondsUntil(now, r.free)
	if r.free.IsZero() || left <= r.out.Bind+time.Second || r.hears(now, peer) {
		return arbiter.Because(arbiter.ReasonWaiting, "this node has just started, and waits a few seconds until "+peer+" can no longer use the vote from its last stop")
	}
	return arbiter.Because(arbiter.ReasonManual, fmt.Sprintf(
		"this node waits for %s, which may still hold by the vote that this node left at its stop. The wait ends in %v. If %[1]s is off: `solovip take CLAIM`", peer, left))
}

// debts returns the node that may count a vote of this one.
func (r *returning) debts() []Debt {
	if r.out.For == 0 {
		return nil
	}
	return []Debt{r.to}
}
