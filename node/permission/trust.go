package permission

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/node/permission/trust"
	"github.com/solovip/solovip/witness"
)

// This file connects the witness to the Keeper. Package trust decides when another etcd cluster becomes the witness (S9).

// Silent reports whether the last answer of the witness is too old to rely on. It returns true if the mode has
// no witness.
func (k *Keeper) Silent(now time.Time) bool {
	return k.lease == nil || k.lease.silent(now)
}

// WitnessDone handles the result of an AskWitness. With an error the reply was lost, and the operation may have
// happened; refused says that it has certainly not.
func (k *Keeper) WitnessDone(now time.Time, id uint64, out witness.Outcome, err error, refused bool) {
	if k.lease != nil {
		if err == nil {
			k.checkDisk(out.Observation)
		}
		known := k.lease.Knows(out.Observation)
		k.lease.Done(now, id, out, err, refused)
		k.learnAll(out.Observation, known)
		k.follow(now)
	}
}

// WitnessSeen handles a change at the witness that was noticed by watching.
func (k *Keeper) WitnessSeen(now time.Time, o witness.Observation) {
	if k.lease != nil {
		k.checkDisk(o)
		known := k.lease.Knows(o)
		k.lease.Observe(now, o)
		k.learnAll(o, known)
		k.follow(now)
	}
}

// Witness describes the witness as this node sees it.
type Witness struct {
	Answered  time.Time // when it last answered; zero: never
	Err       error     // of the last attempt; nil: it succeeded
	Silent    bool
	Condition string // what is wrong with it; empty: nothing
	Timing    witness.Timing
}

// Witness returns the state of the witness; false: this mode has none.
func (k *Keeper) Witness(now time.Time) (Witness, bool) {
	if k.lease == nil {
		return Witness{}, false
	}
	at, err := k.lease.Answered()
	return Witness{Answered: at, Err: err, Silent: k.Silent(now), Condition: k.lease.Condition(now), Timing: k.lease.Timing()}, true
}

// Beat returns when the witness or the bucket last saw the node renew; false: it does not know the node.
func (k *Keeper) Beat(node string) (time.Time, bool) {
	if k.lease == nil {
		at := Renewed(k, node)
		return at, !at.IsZero()
	}
	return k.lease.Beat(node)
}

// Renewed returns when the node was last seen in the act of renewing at the witness; zero: never.
func Renewed(k *Keeper, node string) time.Time {
	if b := k.Bucket; b != nil && b.object().Record.Node == node {
		return b.seen.renewed
	}
	if k.lease == nil {
		return time.Time{}
	}
	return witness.Renewed(k.lease.Lease, node)
}

// Knows reports whether an observation of the witness says nothing new about claims.
func (k *Keeper) Knows(o witness.Observation) bool { return k.lease == nil || k.lease.Knows(o) }

// tell tells the operator once when the witness falls silent, and once when it is back.
func (l *leases) tell(now time.Time) {
	k := l.k
	at, err := l.Answered()
	if at.IsZero() && now.Sub(k.started) < k.set.Timing.Wait {
		return // it has hardly been asked yet
	}
	reachable := !l.silent(now)
	changed := l.noted.NoteReachable(reachable)
	if !changed {
		return
	}
	if reachable {
		k.tell(false, "", "the witness answers", l.Timing().String()+" renew/hold/wait")
		return
	}
	why := "until the witness is back there is no failover, and a holder keeps its VIPs only while all other nodes vote for it"
	if err != nil {
		why += ": " + err.Error()
	}
	k.tell(true, "", "the witness is unreachable", why)
}

// Update trusts another etcd cluster when all other nodes use it, and stores which one is trusted.
func (l *leases) Update(now time.Time) {
	k := l.k
	candidate := l.Stranger()
	switch trust.Next(l.switchFacts(now, candidate)) {
	case trust.Keep: // a node with a record here has switched, and one that is no member any more is not waited for
		k.moved(func(name string) bool { return l.Met(name) || k.others[name] == nil })
	case trust.AwaitPeers, trust.AwaitDisk:
	case trust.ListUnmoved:
		k.agreement.SetUnmoved(k.nodes)
	case trust.Switch:
		k.tell(true, "", "accepted a different etcd cluster as the witness",
			fmt.Sprintf("all nodes now use the etcd cluster with ID %x", candidate))
		l.Trust(now)
	}
	switched := l.noted.NoteTrusted(l.Trusted())
	if switched {
		for _, c := range k.claims {
			c.lease.told = "" // that was about the previous witness
		}
	}
	renewals, due := k.disk.Checkpoint()
	if switched || due {
		k.emit(StoreWitness{Cluster: l.Trusted(), Beat: renewals})
	}
}

// moved notes which nodes cannot hold at a former witness.
func (k *Keeper) moved(has func(name string) bool) {
	unmoved := slices.Clone(k.agreement.Draft().Unmoved)
	k.agreement.SetUnmoved(slices.DeleteFunc(unmoved, has))
}

// switchFacts returns what a switch to the candidate depends on; 0 is none.
func (l *leases) switchFacts(now time.Time, candidate uint64) trust.Facts {
	if candidate == 0 {
		return trust.Facts{}
	}
	k := l.k
	facts := trust.Facts{Candidate: candidate, Unmoved: k.agreement.Draft().Unmoved, Stored: k.agreement.Synced()}
	for _, name := range k.nodes {
		o := k.others[name]
		peer := trust.Peer{Name: name, Cluster: o.store, Stopped: o.leaving, Reachable: now.Sub(o.seen) <= k.fresh}
		facts.Peers = append(facts.Peers, peer)
	}
	return facts
}

// Store returns what tells this node's witness, or the newest record in its bucket, from others; 0: there is none.
func (k *Keeper) Store() (store uint64) {
	for _, s := range k.sources {
		store = cmp.Or(store, s.State(k.started).Store) // it does not depend on the time
	}
	return store
}

// elsewhere returns a node that used another etcd cluster as its witness when it was last heard, or has not come to this one yet; empty:
// none is known. A lease does not exclude such a node. If it has fallen silent it may still hold, until it has stopped in
// order, or an operator says that it is off.
func (l *leases) elsewhere() string {
	for _, name := range l.k.nodes {
		o := l.k.others[name]
		peer := trust.Peer{Name: name, Cluster: o.store, Stopped: o.leaving}
		if peer.MayHoldElsewhere(l.Trusted(), l.k.agreement.Draft().Unmoved) {
			return name
		}
	}
	return ""
}

// WatchedAt returns from when on the present witness has been watched for long enough to take anything there; zero: there is none.
func (k *Keeper) WatchedAt() time.Time {
	if k.lease == nil {
		return time.Time{}
	}
	return k.lease.WatchedAt()
}

// Elsewhere returns a node whose witness is another etcd cluster than this node's; empty: none is known.
func (k *Keeper) Elsewhere() string {
	if k.lease == nil {
		return ""
	}
	return k.lease.elsewhere()
}

// NotByWitness is the message that a lease would not exclude all nodes, so that only promises can permit a claim.
const NotByWitness = "not taken by the witness"

// warnElsewhere tells the operator once that this node keeps the claim from being taken by a lease; empty: none does.
func (l *lease) warnElsewhere(node string) {
	if node != "" && node != l.told {
		why := node + " uses a different etcd cluster as its witness, so a lease from this node's witness would not stop it from " +
			"taking the VIP too. If that node has since been powered off, run `solovip trust-witness`"
		l.c.k.tell(false, l.c.name, NotByWitness, why)
	}
	l.told = node
}

// SayAgain is in the answer of Trust if a node may have been switched off just now.
const SayAgain = "say this again"

// Trust accepts an operator's word that no unreachable node holds anything: whatever etcd cluster answers is
// the witness from now on, and nobody relies on this node's absence. It returns a sentence on what has changed.
func (k *Keeper) Trust(now time.Time) string {
	text := "nothing to do: this node is not waiting for the witness to be trusted"
	owing := cmp.Or(k.owing(), k.waiveOwnVote(now))
	for _, name := range k.nodes {
		if o := k.others[name]; now.Sub(o.seen) > k.fresh {
			o.store = 0
			k.moved(func(unmoved string) bool { return unmoved == name })
		}
	}
	switch {
	case k.lease != nil && k.lease.Stranger() != 0:
		text = fmt.Sprintf("this node now trusts etcd cluster %x as the witness; VIPs without a holder can be taken after %v",
			k.lease.Stranger(), quote.Duration(k.set.Timing.Wait))
		k.lease.Trust(now)
	case owing != "":
		text = owing + " is assumed to be off: this node does not wait for it any more"
	case k.lease != nil:
		text = "nothing to do: this node already trusts the witness"
	}
	if who := k.Elsewhere(); who != "" {
		text += fmt.Sprintf("; %s uses a different witness, and was reachable a moment ago: "+
			"if you have just switched that node off, repeat the command in a few seconds to %s", who, SayAgain)
	}
	k.waiveDebts("")
	k.tell(true, "", "an operator confirms that unreachable nodes are off", text)
	return text
}
