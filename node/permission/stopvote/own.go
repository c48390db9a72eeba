package stopvote

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// A node that shuts down cleanly gives its peer a "parting vote", which needs no renewal for a limited time, so that the peer keeps its
// VIPs even if the witness is rebooted too. This file has the state of the node that gives the vote.
//
// A run is one start of the daemon. A vote is "out" while the peer's permission to hold its VIPs may still depend on it.

// MaxDelay is how late a message can arrive: the mesh accepts no older packet.
const MaxDelay = 2 * time.Second

// exitWithin is how much a parting vote may delay a shutdown.
const exitWithin = time.Second

// Given is a parting vote that this node has left, in the form that is stored on disk. The zero Given means that there is none.
type Given struct {
	arbiter.PartingVote
	To Debt // the node that has the vote; To.Start is the run of that node to which it was given, or 0 if that is not known
}

// OwnVote tracks a parting vote that this node leaves at a clean shutdown, by which its peer can keep holding while the witness is
// rebooted too. After a restart this node takes nothing until the vote has ended, because the peer may still hold by it.
type OwnVote struct {
	earlier  Given     // the vote of an earlier run that may still count
	freeAt   time.Time // when it is certain that no permission rests on that vote; zero before Start
	diskLost bool      // the disk is new, so a vote may be out that it does not know

	leaving arbiter.PartingVote // the vote that this run leaves
	exitBy  time.Time           // how long this run waits for its disk and its successor
}

// StoredVote returns the OwnVote of a node whose disk has this vote.
func StoredVote(g Given) OwnVote { return OwnVote{earlier: g} }

// UnknownVote returns the OwnVote of a node whose disk may have lost a vote.
func UnknownVote() OwnVote { return OwnVote{diskLost: true} }

// Out reports whether a vote of an earlier run may still count.
func (o *OwnVote) Out() bool { return o.earlier.For != 0 }

// Earlier returns the vote that an earlier run has left, or the zero Given if there is none.
func (o *OwnVote) Earlier() Given { return o.earlier }

// FreeAt returns when the vote of an earlier run can no longer support any permission. It is zero if no vote is out, or before Start.
func (o *OwnVote) FreeAt() time.Time { return o.freeAt }

// Blocks reports whether the other node may hold by that vote now, so that this one may take nothing.
func (o *OwnVote) Blocks(now time.Time) bool {
	waitOver := !o.freeAt.IsZero() && !now.Before(o.freeAt)
	return o.Out() && !waitOver
}

// Start begins the wait for the vote of an earlier run. The disk does not say how long the node was off, so in the worst case the vote
// reaches the peer only after this start. It then counts for the time For, and the last permission based on it lasts for Bind.
// witness.WaitFor adds the delay of the message, and a margin for clocks that run at different rates.
func (o *OwnVote) Start(started time.Time) {
	o.freeAt = started.Add(witness.WaitFor(o.earlier.For+o.earlier.Bind, MaxDelay))
}

// MayHaveLost reports whether this node has to assume that a vote is out, although its disk shows none. If the disk is new, an earlier run
// may have left a vote whose record was lost. That vote is assumed to equal usual, the vote that this node would leave now. It has expired
// once this daemon has been running (uptime) for usual.For.
func (o *OwnVote) MayHaveLost(usual arbiter.PartingVote, uptime time.Duration) bool {
	return o.diskLost && usual.For > 0 && uptime < usual.For
}

// EndBy shortens the wait, because no permission can depend on the vote after the given time. A later or zero time is ignored.
func (o *OwnVote) EndBy(at time.Time) {
	sooner := o.freeAt.IsZero() || at.Before(o.freeAt)
	if sooner && !at.IsZero() {
		o.freeAt = at
	}
}

// Forget drops the vote of an earlier run. It is called when that vote has ended, or when this node begins to wait for the end of a
// "lasting" vote (see shutdown.go), because that wait covers the parting vote too.
func (o *OwnVote) Forget() {
	o.earlier = Given{}
	o.freeAt = time.Time{}
	o.diskLost = false
}

// Leave prepares a vote for the peer, and returns what has to be stored before the vote is announced. It returns false if no vote can be
// left.
func (o *OwnVote) Leave(now time.Time, vote arbiter.PartingVote, peer Report) (Given, bool) {
	store := Given{vote, Debt{peer.From, peer.Run}}
	// The disk has room for one vote, which has to cover an earlier one that is still out.
	if o.Out() {
		if o.earlier.To.Member != peer.From {
			return Given{}, false // the next run would not wait for the machine that has the earlier one
		}
		// The two votes may have gone to different runs of the peer, so no single run can confirm that neither is in use.
		store.To.Start = 0
		store.For = max(vote.For, o.earlier.For)
		store.Bind = max(vote.Bind, o.earlier.Bind)
		store.Always = vote.Always || o.earlier.Always
	}
	o.leaving = vote
	o.exitBy = now.Add(exitWithin)
	return store, true
}

// Leaving returns the vote that this run leaves; zero means none.
func (o *OwnVote) Leaving() arbiter.PartingVote { return o.leaving }

// ExitBy returns until when that vote may delay the shutdown.
func (o *OwnVote) ExitBy() time.Time { return o.exitBy }
