package tracking

import (
	"strconv"
	"time"
)

// This file has keepalived's rules for what one tracker does to one VRRP instance. A tracker is a script, process, file, interface or
// BFD session that the instance watches. For example, with priority 100 and a script of weight -20, the instance has 80 while the script
// fails. With weight 0, a failure puts it into FAULT instead, so that it cannot be master.

// Kind is what a tracker watches.
type Kind uint8

// The kinds. Their numbers must not change, because they are also those of node.TrackerKind, which is part of the public API. Static stands
// for keepalived's track_group.
const (
	Script Kind = iota
	Interface
	Process
	File
	Static
	BFD
)

// String returns the kind as it is written before the name.
func (k Kind) String() string {
	names := [...]string{
		Script: "script", Interface: "interface", Process: "process", File: "file", Static: "track_group", BFD: "BFD session",
	}
	if int(k) < len(names) {
		return names[k]
	}
	return "TrackerKind(" + strconv.Itoa(int(k)) + ")"
}

// ID names a tracker.
type ID struct {
	Kind Kind
	Name string
}

// String returns kind and name, as in "script check". Reports and the state directory have this form.
func (id ID) String() string { return id.Kind.String() + " " + id.Name }

// watchesService reports whether trackers of this kind usually watch a service, and not the network.
func (id ID) watchesService() bool { return id.Kind == Script || id.Kind == Process }

// The values of all trackers but files, whose value is the number in them.
const (
	Down = 0
	Up   = 1
)

// Rule says how a tracker changes the priority of one instance.
type Rule struct {
	ID
	// Weight is added to the priority while the tracker is up if it is positive, and while the tracker is down if it is negative. If it
	// is 0, a tracker that is down causes a fault. For a file, the number in the file is multiplied by Weight; if Weight is 0, any
	// number other than 0 causes a fault.
	Weight int
	// Reverse subtracts the weight instead. With weight 0 it swaps up and down.
	Reverse bool
	// Leader says that the tracker is up only on the node that another program has chosen.
	Leader bool
	// Advisory says that its failure is not meant to move the VIP.
	Advisory bool
	// FallTakes is how long it takes until the failure of a script counts.
	FallTakes time.Duration
}

// IsCheck reports whether the tracker says if the service works.
func (r Rule) IsCheck() bool { return r.watchesService() && !r.Advisory }

// IsBonus reports whether the tracker adds its weight while it is up, and nothing while it is down.
func (r Rule) IsBonus() bool { return r.Kind != File && r.Weight > 0 && !r.Reverse }

// passing returns the better one of Up and Down.
func (r Rule) passing() int {
	if r.Reverse {
		return Down
	}
	return Up
}

// failing returns the worse one.
func (r Rule) failing() int { return Up - r.passing() }

// maySubtract reports whether some value of the tracker takes something off the configured priority.
func (r Rule) maySubtract() bool {
	if r.Kind == File {
		return true // its number may have either sign
	}
	if r.Reverse {
		return r.Weight >= 0
	}
	return r.Weight < 0
}

// Cause is why a tracker puts an instance into FAULT.
type Cause uint8

// The causes.
const (
	NoFault    Cause = iota
	IsDown           // with weight 0
	IsUp             // with weight 0 and reverse
	NotLeader        // another program has chosen another node, so nothing is broken
	FileNumber       // the number in the file
	Missing          // the interface does not exist
	NoResult         // the instance was in FAULT, and the tracker has not shown yet that this is over
)

// Fault is why an instance may not be master. The zero Fault is none.
type Fault struct {
	Cause   Cause
	Tracker ID
	Value   int
}

// Reading is a rule together with the current value of its tracker.
type Reading struct {
	Rule
	Value int
}

// maxWeight is the most that a file can add or subtract.
const maxWeight = 253

// Effect returns what the value adds to the priority, or the fault that it causes.
func (r Reading) Effect() (add int, fault Cause) {
	if r.Kind == File {
		return r.effectOfFile()
	}
	up := r.Value != Down
	if r.Weight == 0 {
		return 0, r.faultIf(up)
	}
	// A positive weight is a reward for being up, and a negative one a penalty for being down.
	applies := up == (r.Weight > 0)
	switch {
	case !applies:
		return 0, NoFault
	case r.Reverse:
		return -r.Weight, NoFault
	}
	return r.Weight, NoFault
}

// faultIf returns the fault of a tracker with weight 0.
func (r Rule) faultIf(up bool) Cause {
	passes := up != r.Reverse
	switch {
	case passes:
		return NoFault
	case r.Leader:
		return NotLeader
	case up:
		return IsUp
	}
	return IsDown
}

func (r Reading) effectOfFile() (add int, fault Cause) {
	// A file is like an exit status: 0 is good, unless the rule is reversed.
	passes := (r.Value == 0) != r.Reverse
	if r.Weight == 0 && !passes {
		return 0, FileNumber
	}
	add = r.Value * r.Weight // no overflow: both have 32 bits
	if r.Reverse {
		add = -add
	}
	if add < -maxWeight { // keepalived's way for a weighted file to ask for FAULT
		return 0, FileNumber
	}
	return min(add, maxWeight), NoFault
}

// Lowers reports whether the value makes the priority lower than it could be. A fault does not: it leaves the priority as it is.
func (r Reading) Lowers() bool {
	add, _ := r.Effect()
	missesBonus := r.IsBonus() && r.Value == Down
	return add < 0 || missesBonus
}
