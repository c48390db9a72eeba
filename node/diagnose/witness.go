package diagnose

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
	"github.com/solovip/solovip/witness/contact"
)

// This file reports problems with the third party that gives a node permission to hold VIPs: the witness, or an object-store bucket. The
// texts are in table.go.
//
// A node reaches the witness in two ways. Leases come from its etcd (the "store"), and its reports arrive over the mesh, the network that
// connects all members. Comparing the two tells a host that is off from a blocked port.

// blockedWitness reports a store that gives this node no leases although its host is up, as shown by the witness's reports or by an
// explicit refusal. The problem goes into this node's reports, because the other members would otherwise take it for a working backup.
func (n *Node) blockedWitness() problems {
	silent := n.Mode == arbiter.ModeLease && n.Witness.Silent
	// FormerHolder names a node whose leases are still in an old format. The store answers then, but cannot be used until they have been
	// converted.
	migrating := n.Witness.FormerHolder != "" // witnessFailures names that cause
	if !silent || migrating || n.witnessDiskIsFull() {
		return nil
	}
	witnesses := n.Peers[len(n.nodes()):] // Peers lists the nodes first, and then the witnesses
	heard := slices.IndexFunc(witnesses, Peer.active)
	// storeRefusals has the errors which prove that a server has answered, such as a certificate that is refused.
	_, answers := storeRefusals[n.Witness.Cause]
	switch {
	case heard >= 0:
		return problems{storeProblem(n.Witness.Cause, witnesses[heard].Name, n.WitnessPorts)}
	case !answers: // without an answer, nothing shows that the host is up
		return nil
	case len(witnesses) == 1:
		return problems{storeProblem(n.Witness.Cause, witnesses[0].Name, n.WitnessPorts)}
	}
	return problems{storeProblem(n.Witness.Cause, "", n.WitnessPorts)}
}

// bucketTrouble reports a bucket that could not replace the other node's vote if that node failed.
func (n *Node) bucketTrouble() (all problems) {
	b := n.Bucket
	switch {
	case b == nil || n.isExcluded():
	case b.Why != "":
		all.add(bucketMute, subject{about: "bucket"}, b.Why, b.Next)
	case b.Slow:
		all.add(bucketSlow, subject{about: "bucket"})
	}
	return all
}

// witnessFailures reports why the witness gives no leases, in the cases that blockedWitness does not cover.
func (n *Node) witnessFailures() (all problems) {
	w := n.Witness
	switch {
	case n.Mode != arbiter.ModeLease || n.blockedWitness() != nil || n.witnessDiskIsFull():
	case w.FormerHolder != "":
		if !n.mixedReleases() { // otherwise the mix of releases is reported as the cause
			all.add(migrationWaits, subject{member: w.FormerHolder})
		}
	case w.Silent:
		all.add(witnessSilent, subject{})
	// Another node uses a different etcd cluster. Leases from the two would not exclude each other, so this node takes none.
	case w.OtherUser != "":
		all.add(otherWitness, subject{}, w.OtherUser)
	}
	return all
}

// mixedReleases reports whether a node runs a release that cannot talk to this one.
func (n *Node) mixedReleases() bool {
	return slices.ContainsFunc(n.nodes(), func(p Peer) bool { return p.Mismatch != status.NoMismatch })
}

// mergeWitness combines "the store does not answer" and "the witness is unreachable" into one problem, since both have the same cause.
func (n *Node) mergeWitness(all problems) problems {
	// silent is the problem about the store, and gone is the one about a witness that is not heard in the mesh.
	silent := slices.IndexFunc(all, func(p health.Problem) bool { return p.Kind == health.Witness && p.Member == "" })
	gone := slices.IndexFunc(all, func(p health.Problem) bool {
		return p.Kind == health.Unheard && p.About == "" && n.peer(p.Member).Witness
	})
	oneCause := silent >= 0 && gone >= 0 && n.Witness.Silent
	if !oneCause {
		return all
	}
	all[gone].Text += ", so " + noLeases
	return slices.Delete(all, silent, silent+1)
}

// warmUp reports that this node has only just connected to the witness, and could not take over at once. A rolling restart has to wait for
// this problem to clear before it stops the holder.
func (n *Node) warmUp() (all problems) {
	holds := func(p Peer) bool {
		return p.active() && slices.ContainsFunc(p.Report.Claims, func(c arbiter.ClaimReport) bool { return c.Holds })
	}
	justConnected := !n.Witness.Silent && n.Witness.WarmingUp
	if justConnected && slices.ContainsFunc(n.nodes(), holds) {
		all.add(warmingUp, subject{})
	}
	return all
}

// partingVote reports that this node holds only by a parting vote. Its peer left that vote at a clean shutdown, and it stays valid for a
// few minutes. The VIPs go down when it expires.
func (n *Node) partingVote() (all problems) {
	p := n.Parting
	if p.Node != "" {
		all.add(partingEnds, subject{}, p.Node, quote.Duration(p.Left))
	}
	return all
}

// Sources fills in n.Witness, n.Parting and n.Bucket from the Keeper, which manages this node's permissions. n.Peers and n.Uptime must be
// set first.
func (n *Node) Sources(k *permission.Keeper, now time.Time) {
	n.Witness = Witness{Silent: k.Silent(now), WarmingUp: now.Before(k.WatchedAt()), OtherUser: k.Elsewhere()}
	n.Parting.Node, n.Parting.Left = k.PartingEnds(now)
	w, _ := k.Witness(now)
	n.Witness.Cause = contact.CauseOf(w.Err)
	n.Witness.Alive = !w.Silent && n.storeOutlivesMesh(now, w.Answered)
	held, is := errors.AsType[*witness.FormerHolderError](w.Err)
	if is {
		n.Witness.FormerHolder = held.Node
	}
	if k.Bucket == nil {
		return
	}
	n.Bucket = &Bucket{Slow: k.Bucket.Slow()}
	err := k.Bucket.Trouble()
	if err != nil {
		known, _ := errors.AsType[bucket.Trouble](err)
		n.Bucket.Why = err.Error()
		n.Bucket.Next = cmp.Or(known.Next, "solovip witness setup, which tests the store")
	}
}

// storeOutlivesMesh reports whether the witness's store has answered well after the mesh last heard the witness. Its host is up then.
func (n *Node) storeOutlivesMesh(now, answered time.Time) bool {
	i := slices.IndexFunc(n.Peers, func(p Peer) bool { return p.Witness })
	tooEarly := n.Uptime <= startupGrace || answered.IsZero()
	if i < 0 || tooEarly {
		return false
	}
	const margin = time.Second // a host that dies does not send its last report and its last answer at one instant
	member := n.Peers[i]
	// AgeMS is the age of the witness's last report, so this asks whether the store's last answer came more than margin after that report.
	return member.neverHeard() || member.AgeMS > (now.Sub(answered)+margin).Milliseconds()
}
