package witness

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
)

// Another store may appear behind the same endpoints. A store that was emptied or restored from an older backup
// can be recognised: see wentBack. Another etcd cluster has another ID. That this node's endpoints lead to it
// does not say where the other nodes' endpoints lead: one of them may go on renewing at the previous cluster.
// So nothing there counts until the other nodes or an operator confirm it.

// strange reports whether the answer came from another etcd cluster than the trusted one. Then the witness
// counts as silent.
func (l *Lease) strange(id uint64) bool {
	if l.trusted == 0 || id == l.trusted {
		l.stranger = 0
		return false
	}
	l.stranger = id
	l.err = fmt.Errorf("the witness is now a different etcd cluster (ID %x, previously %x): this node will use it once all nodes "+
		"report the same one, or after you run `solovip trust-witness`", id, l.trusted)
	return true
}

// Stranger returns the ID of another etcd cluster that answers in place of the trusted one; 0: there is none.
func (l *Lease) Stranger() uint64 { return l.stranger }

// Trusted returns the ID of the trusted etcd cluster: the configured one, or the first that answered; 0: none
// has answered yet.
func (l *Lease) Trusted() uint64 { return l.trusted }

// Trust makes the cluster that answers now the witness. The caller knows that every other node uses it or is
// off. It is treated like a store that was replaced.
func (l *Lease) Trust(now time.Time) {
	if l.stranger == 0 {
		return
	}
	l.replace(now, fmt.Sprintf("the witness is now a different etcd cluster (ID %x, previously %x)", l.stranger, l.trusted))
	l.trusted, l.stranger, l.err, l.rest = l.stranger, 0, nil, time.Time{}
}

// replace starts over with a new store. Nothing that was learnt from the previous records counts, and all waits
// begin again. Held claims stay held until the end of their last renewal, and are written to the new store. Swaps
// whose replies were lost stay in doubt: they may have been sent to the new store already.
func (l *Lease) replace(now time.Time, why string) {
	l.longest = l.LongestWait()
	l.clusterID, l.revision, l.since = 0, 0, time.Time{}
	l.stores++
	l.why, l.replaced = why, now
	l.members, l.agree = Versioned[arbiter.Members]{}, nil
	l.unchanged = unchanged{}
	l.goBy = goBy{} // the record of another list may have the same version
	clear(l.nodes)
	clear(l.claims)
	clear(l.things.in)
	l.things.known = false
	for claim, token := range l.held {
		l.former[claim] = Grant{token, l.until}
	}
	clear(l.held)
	clear(l.wishes)
	l.clashes, l.pace.slow = 0, slow{}
	l.next = now
}

// noteTerm notices that the witness was restarted or has a new leader. It may have been restored to a state
// without its last writes, such as a renewal, and its records need not show that. So nothing there is free
// until the store has been watched for a Wait.
func (l *Lease) noteTerm(now time.Time, term uint64) {
	if term == 0 {
		return
	}
	if l.term != 0 && term != l.term && !l.since.IsZero() && l.since != now {
		l.since, l.replaced, l.why = now, now, "the witness was restarted, or its etcd has a new leader"
		l.starts++
	}
	l.term = term
}

// wentBack returns how the observation shows that the store was emptied or restored to an older state, even if it
// was written to since; empty: it does not show that. The signs are a revision that has gone back, a record that is
// missing, a record that is older than the known one although the revision is not, a newer record whose counter
// has gone back, and another record with the version of the known one.
func (l *Lease) wentBack(o Observation) string {
	if o.Complete && o.Term != 0 && l.term != 0 && o.Term != l.term && o.Revision < l.revision {
		return fmt.Sprintf("the witness was emptied or restored to an older state: its revision is now %d, but was %d before",
			o.Revision, l.revision)
	}
	if name := l.missing(o); name != "" {
		return "the witness was emptied or restored to an older state: the record of " + name + " is missing"
	}
	older := func(version, known int64) bool {
		return o.Complete && version != 0 && version < known && known <= o.Revision
	}
	if name := least(o.Nodes, func(name string, v Versioned[NodeRecord]) bool {
		known := l.nodes[name]
		less := v.Version > known.Version && v.Record.Incarnation == known.Record.Incarnation && v.Record.Beat < known.Record.Beat
		return less || older(v.Version, known.Version) || v.Version == known.Version && v.Record != known.Record
	}); name != "" {
		return "the witness was restored to an older state: the record of " + name + " is outdated"
	}
	if v := o.Members; v.Version > l.members.Version && v.Record.Epoch < l.members.Record.Epoch || older(v.Version, l.members.Version) {
		return "the witness was restored to an older state: its list of members is outdated"
	}
	if v := o.Members; v.Version != 0 && v.Version == l.members.Version && v.Record.Epoch != l.members.Record.Epoch {
		return "the witness was restored to an older state: its list of members has been overwritten with a different one"
	}
	if l.Knows(o) {
		return ""
	}
	if name := least(o.Claims, func(name string, v Versioned[ClaimRecord]) bool {
		known := l.claims[name]
		return v.Version > known.Version && v.Record.Token < known.Record.Token || older(v.Version, known.Version) ||
			v.Version == known.Version && v.Record != known.Record
	}); name != "" {
		return "the witness was restored to an older state: the record of " + name + " is outdated"
	}
	return ""
}

// least returns the first name, in alphabetical order, for which so returns true; empty: there is none. The
// order makes the messages reproducible.
func least[T any](all map[string]T, so func(string, T) bool) string {
	first := ""
	for name, one := range all {
		if (first == "" || name < first) && so(name, one) {
			first = name
		}
	}
	return first
}

// missing returns a record that the observation should have but lacks: one that was there at its revision, or
// this node's own, which no node deletes.
func (l *Lease) missing(o Observation) string {
	if !o.Complete {
		return ""
	}
	if l.members.Version != 0 && o.Members.Version == 0 && o.Revision <= l.revision {
		return "the members"
	}
	was := func(version int64) bool { return version != 0 && version <= o.Revision }
	if name := least(l.nodes, func(name string, known seenNode) bool {
		_, ok := o.Nodes[name]
		return !ok && was(known.Version) && (o.Revision <= l.revision || name == l.cfg.Node)
	}); name != "" {
		return name
	}
	if l.Knows(o) {
		return ""
	}
	return least(l.claims, func(name string, known seenClaim) bool {
		_, ok := o.Claims[name]
		return !ok && was(known.Version) && o.Revision <= l.revision
	})
}

// Condition describes what is wrong with the witness; empty: nothing.
func (l *Lease) Condition(now time.Time) string {
	wait := l.cfg.Timing.Wait
	switch {
	case l.stranger != 0:
		return l.err.Error()
	case l.err != nil && l.answered.IsZero():
		return "the witness has never answered this node: " + l.err.Error()
	case l.err != nil && l.refuses:
		return fmt.Sprintf("the witness has accepted no renewal for %v: %v", quote.Duration(now.Sub(l.answered)), l.err)
	case l.err != nil:
		return fmt.Sprintf("the witness has not answered for %v: %v", quote.Duration(now.Sub(l.answered)), l.err)
	case !l.replaced.IsZero() && now.Before(l.watched()):
		return fmt.Sprintf("%s; no VIP can be taken over through the witness for another %v", l.why, quote.Duration(l.watched().Sub(now)))
	case l.took > l.pace.set.Renew/4:
		return fmt.Sprintf("the witness is slow: its last answer took %v, and a lease renewal may take at most %v",
			quote.Duration(l.took), quote.Duration(max(l.pace.set.Renew, l.cfg.Timing.Renew))) + l.capped()
	case !l.strayed.IsZero() && now.Sub(l.strayed) < wait:
		return "some answers from the witness arrived late or twice, and were ignored"
	}
	return ""
}
