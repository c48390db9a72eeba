package node

import (
	"time"

	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// Tracker names something on this host whose state changes the priority of instances.
type Tracker struct {
	Kind TrackerKind
	Name string
}

// TrackerKind is the kind of thing that a tracker watches.
type TrackerKind uint8

// The kinds of trackers.
const (
	Script    TrackerKind = iota // vrrp_script
	Interface                    // link state
	Process                      // vrrp_track_process: whether the required number of processes runs
	File                         // track_file: the number in it
	Static                       // track_group: whether everything that it tracks is on this host
	BFD                          // bfd_instance: whether the session is up
)

// String returns the kind as it is written before the name.
func (k TrackerKind) String() string { return tracking.Kind(k).String() }

// String returns kind and name, as in "script check".
func (t Tracker) String() string { return t.id().String() }

func (t Tracker) id() tracking.ID { return tracking.ID{Kind: tracking.Kind(t.Kind), Name: t.Name} }

// Up returns the value of a tracker that only knows up and down.
func Up(up bool) int {
	if up {
		return 1
	}
	return 0
}

// Track says how a tracker changes the priority of one instance.
type Track struct {
	Tracker
	// Weight is added while the tracker is up if it is positive, and while it is down if it is negative; with 0, down
	// is a fault. For a file, its number is multiplied by Weight; with 0, any number except 0 is a fault.
	Weight int
	// Reverse subtracts the weight instead of adding it. With weight 0 it swaps up and down. Both are as in
	// keepalived.
	Reverse bool
	// Leader says that it succeeds only on the node that another program has chosen. Its fault is then no problem.
	Leader bool
	// Advisory says that its failure is not meant to move the claim.
	Advisory bool
	// Fall is how many runs of a script have to fail in a row, and FallTakes how long it takes until a failure counts.
	Fall      int
	FallTakes time.Duration
}

// trackers returns the instance in the terms of package tracking.
func (in InstanceConfig) trackers() tracking.Instance {
	is := tracking.Instance{Priority: in.VRRP.Priority}
	for _, t := range in.Tracks {
		is.Rules = append(is.Rules, tracking.Rule{
			ID: t.id(), Weight: t.Weight, Reverse: t.Reverse, Leader: t.Leader, Advisory: t.Advisory, FallTakes: t.FallTakes,
		})
	}
	return is
}

// usedTrackers returns the trackers of all claims.
func usedTrackers(claims []ClaimConfig) map[tracking.ID]bool {
	used := map[tracking.ID]bool{}
	for _, c := range claims {
		for _, in := range c.Instances {
			for _, t := range in.Tracks {
				used[t.id()] = true
			}
		}
	}
	return used
}

// applyTracked notes a change on this host and updates the priorities and faults of the instances.
func (n *Node) applyTracked(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Speaks:
		if in := n.instance(ev.Instance); in != nil {
			in.speaks(now, ev)
			n.trackClaim(now, in.claim)
		}
		return
	case Link:
		n.tracked[Tracker{Interface, ev.Interface}.id()] = Up(ev.Up)
		if ev.Gone {
			delete(n.tracked, Tracker{Interface, ev.Interface}.id())
		}
	case Tracked:
		if before, known := n.tracked[ev.Tracker.id()]; known && before != ev.Value {
			n.checks.Changed(ev.Tracker.id(), now)
		}
		n.tracked[ev.Tracker.id()] = ev.Value
	default: // nothing about this host
	}
	n.track(now)
}

// track updates the priority and fault of every instance from its trackers.
func (n *Node) track(now time.Time) {
	for _, c := range n.inOrder() {
		n.trackClaim(now, c)
	}
}

func (n *Node) trackClaim(now time.Time, c *claim) {
	for _, in := range c.instances {
		values := n.tracked
		if atPause := c.services.pause.checks; atPause != nil {
			values = values.DuringPause(in.trackers, atPause)
		}
		was := tracking.State{Priority: in.machine.Priority(), Holds: c.is(Held), AtFault: in.machine.State() == vrrp.StateFault}
		priority, fault := values.Next(in.trackers, was)
		if c.yieldsByPriority() && in.trackers.HasWeights() {
			priority = 1
		}
		in.adjust(now, priority, wording.TrackerFault(fault, in.cfg.Interface))
	}
	if c.is(Idle) {
		c.applyFaults(now)
	}
}
