package node

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/solovip/solovip/arbiter"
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
func (k TrackerKind) String() string {
	switch k {
	case Script:
		return "script"
	case Interface:
		return "interface"
	case Process:
		return "process"
	case File:
		return "file"
	case Static:
		return "track_group"
	case BFD:
		return "BFD session"
	}
	return "TrackerKind(" + strconv.Itoa(int(k)) + ")"
}

// String returns kind and name, as in "script check".
func (t Tracker) String() string { return t.Kind.String() + " " + t.Name }

// fault returns a fault that names the tracker. predicate says what is wrong with it.
func (t Tracker) fault(predicate string) arbiter.Reason {
	return arbiter.Reason{Code: arbiter.ReasonOther, Subject: t.Name, Text: t.String() + " " + predicate}
}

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

// mostWeight limits what a file can add or subtract. If it would subtract more, that is a fault.
const mostWeight = 253

// effect returns what the value adds to the priority, and the reason if it is a fault.
func (t Track) effect(value int) (add int, fault arbiter.Reason) {
	if t.Kind == File {
		if add = value * t.Weight; t.Reverse { // no overflow: both have 32 bits
			add = -add
		}
		if t.Weight == 0 && (value == 0) == t.Reverse || add < -mostWeight {
			return 0, t.fault(fmt.Sprintf("says %d", value))
		}
		return min(add, mostWeight), fault
	}
	up := value != 0
	switch {
	case t.Weight == 0 && up == t.Reverse && t.Leader:
		return 0, arbiter.Because(arbiter.ReasonFollower, "it is not the leader, as "+t.String()+" says")
	case t.Weight == 0 && up == t.Reverse && up:
		return 0, t.fault("is up")
	case t.Weight == 0 && up == t.Reverse && t.Kind == Interface:
		return 0, arbiter.Reason{Code: arbiter.ReasonLinkDown, Subject: t.Name, Text: t.String() + " is down"}
	case t.Weight == 0 && up == t.Reverse:
		return 0, t.fault("is down")
	case up == (t.Weight > 0) && t.Reverse:
		return -t.Weight, fault
	case up == (t.Weight > 0):
		return t.Weight, fault
	}
	return 0, fault
}

// lowers reports whether the value makes the priority lower than it could be, without being a fault.
func (t Track) lowers(value int) bool {
	add, fault := t.effect(value)
	return fault.Code == "" && (add < 0 || t.Kind != File && t.Weight > 0 && !t.Reverse && value == 0)
}

// inWords returns what the value does to the priority, as in "script check is down (-2)"; empty: nothing.
func (t Track) inWords(value int) string {
	if state := t.stateInWords(value); state != "" {
		return t.String() + " " + state
	}
	return ""
}

// stateInWords is inWords without the tracker's name.
func (t Track) stateInWords(value int) string {
	add, _ := t.effect(value)
	is := "down"
	switch {
	case t.Kind == File:
		is = "says " + strconv.Itoa(value)
	case value != 0:
		is = "up"
	}
	switch {
	case add != 0 && t.Kind == File:
		return fmt.Sprintf("%s (%+d)", is, add)
	case add != 0:
		return fmt.Sprintf("is %s (%+d)", is, add)
	case t.Weight > 0 && t.Kind != File && !t.Reverse:
		return fmt.Sprintf("is %s (its %+d is not added)", is, t.Weight)
	}
	return ""
}

// trackers has the last value of each tracker. An interface that does not exist has none, and counts as down.
type trackers map[Tracker]int

// effective returns the priority of an instance after its trackers, between 1 and 254, and why it is at fault.
// Weights do not apply to an address owner, whose priority is 255 (RFC 9568 section 5.2.4).
func (t trackers) effective(cfg InstanceConfig) (priority uint8, fault arbiter.Reason) {
	sum := int(cfg.VRRP.Priority)
	for _, one := range cfg.Tracks {
		value, known := t[one.Tracker]
		if !known && one.Kind != Interface {
			continue // untried and doubtful handle it
		}
		add, wrong := one.effect(value)
		if !known && wrong.Code != "" {
			wrong = arbiter.Because(arbiter.ReasonOther, one.String()+" does not exist, or that is only an altname")
		}
		if wrong.Code == arbiter.ReasonOther && one.Tracker == (Tracker{Interface, cfg.Interface}) {
			wrong.Code, wrong.Subject = arbiter.ReasonInterface, cfg.Interface
		}
		if fault.Code == arbiter.ReasonFollower { // it must not hide a real fault
			fault = cmp.Or(wrong, fault)
		}
		sum, fault = sum+add, cmp.Or(fault, wrong)
	}
	if cfg.VRRP.Priority == 255 {
		return 255, fault
	}
	return uint8(min(max(sum, 1), 254)), fault
}

// inWords returns what changes the priority of an instance.
func (t trackers) inWords(cfg InstanceConfig) []string {
	var all []string
	for _, one := range cfg.Tracks {
		value, known := t[one.Tracker]
		if text := one.inWords(value); text != "" && (known || one.Kind == Interface) && cfg.VRRP.Priority != 255 {
			all = append(all, text)
		}
	}
	return all
}

// untried returns a tracker that the instance needs to be up and that has no value yet, such as a script that a
// reload added; empty: there is none. Until it has one the claim is not taken, but it may stay held.
func (t trackers) untried(cfg InstanceConfig) string {
	for _, one := range cfg.Tracks {
		if _, known := t[one.Tracker]; !known && one.Weight == 0 && one.Kind != Interface {
			return one.String()
		}
	}
	return ""
}

// doubtful returns a tracker that has no value yet, and whose value may lower the priority of the instance; empty: there is none.
// Until it has one the claim is not taken from a live master.
func (t trackers) doubtful(cfg InstanceConfig) string {
	for _, one := range cfg.Tracks {
		lowers := one.Kind == File || (one.Weight < 0) != one.Reverse
		if _, known := t[one.Tracker]; !known && lowers && one.Kind != Interface && cfg.VRRP.Priority != 255 {
			return one.String()
		}
	}
	return ""
}

// hoped returns the values as if those trackers of the instance had passed that have none yet.
func (t trackers) hoped(cfg InstanceConfig) trackers {
	values := trackers{}
	for _, one := range cfg.Tracks {
		if value, known := t[one.Tracker]; known {
			values[one.Tracker] = value
		} else if one.Kind != Interface && one.Kind != File {
			values[one.Tracker] = Up(!one.Reverse)
		}
	}
	return values
}

// forget drops the values of trackers that no claim uses any more. They would be out of date if a later reload used
// them again.
func (t trackers) forget(claims []ClaimConfig) {
	for tracker := range t {
		tracks := func(one Track) bool { return one.Tracker == tracker }
		has := func(in InstanceConfig) bool { return slices.ContainsFunc(in.Tracks, tracks) }
		if tracker.Kind != Interface && !slices.ContainsFunc(claims, func(c ClaimConfig) bool { return slices.ContainsFunc(c.Instances, has) }) {
			delete(t, tracker)
		}
	}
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
		n.tracked[Tracker{Interface, ev.Interface}] = Up(ev.Up)
		if ev.Gone {
			delete(n.tracked, Tracker{Interface, ev.Interface})
		}
	case Tracked:
		n.tracked[ev.Tracker] = ev.Value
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
		values := c.services.pause.values(n.tracked, in.cfg)
		priority, fault := values.effective(in.cfg)
		if before := in.machine.Priority(); priority < before && c.is(Held) { // a missing result does not lower a holder
			best, _ := values.hoped(in.cfg).effective(in.cfg)
			priority = min(before, best)
		}
		if fault.Code == "" && in.machine.State() == vrrp.StateFault { // a missing result does not end a fault
			if name := values.untried(in.cfg); name != "" {
				fault = arbiter.Because(arbiter.ReasonOther, name+" has no result yet")
			}
		}
		in.adjust(now, priority, fault)
	}
	if c.is(Idle) {
		c.applyFaults(now)
	}
}
