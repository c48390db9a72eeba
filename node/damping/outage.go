package damping

import (
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter/readiness"
)

// This file tracks which nodes have already tried to run a claim's guarded services during the current outage. A claim's guarded services
// are those that solovip starts and stops.
//
// Every node should get one quick try, because the fault may be local. But suppose that an update has made a service need 35 s to start,
// while a try lasts 10 s. n1 gives up, then n2, and with quick tries alone the service would never come up. So once it has failed on every
// other node, the holder gets a "long start". If that holder gives up at the limit too, the start was "cut", and later limits grow.
//
// The length of a long start is a trade. A slow service loses its progress at each cut. But if the release is simply bad, and is rolled
// back on a backup, clients wait until the cut. The table of outages in lab/sim shows both costs.

const (
	// outageEndsAfter is how long guarded services have to run before their next failure begins a new outage. Without it, a service that
	// exits just after each start would send the claim from node to node all the time.
	outageEndsAfter = 5 * time.Second
	// restartGrace is how long a holder's services may be down before a node that failed in an earlier outage offers to take over.
	// A service that crashes on every node, but comes back at each restart, gains nothing from a move.
	restartGrace = 5 * time.Second
	// longStart is the first limit of a start after the services have failed on every other node. The limit doubles after every
	// cutsPerLimit cuts, so that both nodes of a pair get the shorter limit first.
	longStart    = 50 * time.Second
	cutsPerLimit = 2
)

// outage remembers which nodes have held the claim since its guarded services last ran properly. Each node works this out for itself
// from the holders that it sees.
type outage struct {
	holder  string    // the last known holder
	arrived time.Time // when it got the claim
	upSince time.Time // since when its services have run; zero if they do not run
	began   time.Time // when they last stopped running; zero if they run

	holders    []string // all holders in this outage, including the node on which the services last ran
	failedHere bool     // this node has given the claim up during this outage
	longCuts   int      // how many holders in this outage have used up the limit of a long start
	// offeredTo has the nodes to which this node has left the claim during this outage, and that have not reported a failure of the
	// services since. If the claim comes back here, such a node was unable to take it, for example because it cannot add the VIP. That node
	// then counts as having had its try, or the long start would never come.
	offeredTo []string
}

// WatchServices records the current holder of a claim with guarded services, and whether the services are running there. holder is empty
// during a move. Call it before [Record.WatchHolder], because it needs the holder's previous state, which WatchHolder overwrites.
func (r *Record) WatchServices(now time.Time, holder string, running bool) {
	o := &r.outage
	if !o.upSince.IsZero() && now.Sub(o.upSince) >= outageEndsAfter {
		r.endOutage()
	}
	if holder != "" && holder != o.holder {
		// The claim has moved, and o still describes the previous holder. If the services were down from before its arrival until now, and
		// that was at least the limit of a long start, then such a start was cut there.
		neverRan := !o.began.IsZero() && o.began.Before(o.arrived)
		if neverRan && now.Sub(o.arrived) >= o.longLimit() {
			o.longCuts++
		}
		o.holder = holder
		o.arrived = now
		o.upSince = time.Time{}
		r.NoteHolder(holder)
	}
	switch {
	case running && o.upSince.IsZero():
		o.upSince = now
		o.began = time.Time{}
	case !running && o.began.IsZero():
		o.upSince = time.Time{}
		o.began = now
	}
}

func (r *Record) endOutage() {
	o := &r.outage
	o.holders = []string{o.holder}
	o.failedHere = false
	o.longCuts = 0
	o.offeredTo = nil
	// The services work on the holder, so their next failure there is a new outage. A node whose own services have failed earlier then
	// deserves another try, and owedTry lets it ask for the claim without its usual wait. No try is owed while the holder is still failing
	// in another way, such as a weighted check. holderFailure.since is set in that case.
	if r.holderFailure.since.IsZero() && r.failures.last.Cause == Service {
		r.failures.owedTry = true
	}
}

// DownOnHolderFor returns for how long the guarded services have not been running on the current holder, or 0 if they are running.
func (r *Record) DownOnHolderFor(now time.Time) time.Duration {
	if r.outage.began.IsZero() {
		return 0
	}
	return now.Sub(latest(r.outage.began, r.outage.arrived))
}

// NoteHolder notes that a node has had the claim. A holding can be so short that only the message about its end shows it.
func (r *Record) NoteHolder(name string) {
	if o := &r.outage; !slices.Contains(o.holders, name) {
		o.holders = append(slices.Clip(o.holders), name)
	}
}

// WatchPeers notes which of the nodes that were offered the claim have tried the services. It calls peers only if there is such a node.
func (r *Record) WatchPeers(peers func() readiness.Ranking) {
	if len(r.outage.offeredTo) == 0 {
		return
	}
	ranking := peers()
	hasTried := func(name string) bool { return r.FailedInOutage(ranking.Of(name)) }
	r.outage.offeredTo = slices.DeleteFunc(slices.Clone(r.outage.offeredTo), hasTried)
}

// FailedInOutage reports whether the guarded services have failed on another node during the present outage. That is no longer so
// once an operator has run `guard resume` there.
func (r *Record) FailedInOutage(n readiness.Node) bool {
	// The finding only says that the services failed when that node last held the claim, which may have been in an earlier outage.
	return n.Has(readiness.ServiceFailed) && slices.Contains(r.outage.holders, n.Name)
}

// isLastHope reports whether a move would probably not help, because the services have failed during the present outage on each peer that
// could run them.
//
// A node on which they failed in an earlier outage, and which nobody has declared repaired, is no such hope. It gets its quick try first.
// Otherwise a slow restart on the good node would be followed by a long start on the broken one.
func (r *Record) isLastHope(peers readiness.Ranking) bool {
	if r.trial.Failed != "" && !r.outage.failedHere {
		return false
	}
	deservesTry := func(n readiness.Node) bool {
		available := n.Willing || n.LastResort // LastResort: it would take the claim if no other node did
		hadItsTurn := r.FailedInOutage(n) || slices.Contains(r.outage.offeredTo, n.Name)
		// A Broken node already knows that it would serve nobody, so a try there would not help.
		return available && n.Level != readiness.Broken && !hadItsTurn
	}
	return !slices.ContainsFunc(peers.Nodes, deservesTry)
}

// longLimit returns the current limit of a long start, which grows with the cuts. mostDoublings only prevents an overflow.
func (o *outage) longLimit() time.Duration {
	return longStart << min(o.longCuts/cutsPerLimit, mostDoublings)
}

// giveUp notes that the services have failed here, and that this node leaves the claim to the next one.
func (o *outage) giveUp(next string) {
	o.failedHere = true
	if next != "" && !slices.Contains(o.offeredTo, next) {
		o.offeredTo = append(slices.Clip(o.offeredTo), next)
	}
}

// limitTurn returns until when this node leaves the claim to a failing holder. end is the deadline that was set at this node's last
// failure, and may be minutes away. If that failure belongs to an earlier outage, this node may have been repaired since, so it waits only
// until the services have been down for restartGrace.
func (o *outage) limitTurn(end time.Time) time.Time {
	if o.failedHere || o.began.IsZero() {
		return end
	}
	return earliest(end, o.began.Add(restartGrace))
}
