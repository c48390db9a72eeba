package tracking

import "maps"

// This file adds up the trackers of a VRRP instance into its priority and its fault. The special cases concern trackers that have no
// result yet, as after a start or a reload. Counting those as failed would move a VIP away from a healthy node, and counting them as
// passed could bring it to a broken one.
//
// A tracker is a script, process, file, interface or BFD session that the instance watches, and a Rule says what it does to the instance. A
// tracker with a weight changes the priority, and one with weight 0 causes a fault, which keeps the instance from being master. A "bonus"
// is a positive weight, which is added only while its tracker is up.

// Instance is what the trackers need to know of a VRRP instance.
type Instance struct {
	Priority uint8 // as configured
	Rules    []Rule
}

// VRRP keeps 0 for a master that leaves, and 255 for the owner of the addresses (RFC 9568 section 5.2.4).
const (
	lowestPriority  = 1
	highestPriority = 254
	ownerPriority   = 255
)

// HasWeights reports whether weights apply to the instance. The owner of the addresses always keeps its priority.
func (in Instance) HasWeights() bool { return in.Priority != ownerPriority }

// Values has the last value of each tracker that has had a result.
type Values map[ID]int

// Read returns the value of a rule's tracker. counts is false while its first result is awaited.
func (v Values) Read(r Rule) (reading Reading, counts bool) {
	value, known := v[r.ID]
	// No result will come for an interface that does not exist, so it counts as down.
	return Reading{r, value}, known || r.Kind == Interface
}

// Lowers reports whether a tracker lowers the priority at present.
func (v Values) Lowers(r Rule) bool {
	if r.Weight == 0 {
		return false // it can only cause a fault. Most rules are such, and this spares them the lookup
	}
	reading, counts := v.Read(r)
	return counts && reading.Lowers()
}

// Effective returns the priority of an instance after its trackers, and its first fault.
func (v Values) Effective(in Instance) (priority uint8, fault Fault) {
	sum := int(in.Priority)
	for _, r := range in.Rules {
		reading, counts := v.Read(r)
		if !counts {
			continue // AwaitedForTake and AwaitedForPreemption make the node wait for it
		}
		add, cause := reading.Effect()
		sum += add
		if cause == NoFault {
			continue
		}
		if _, exists := v[r.ID]; !exists {
			cause = Missing
		}
		// NotLeader only means that another program has chosen a different node. That is normal on a backup, and raises no alarm, so it
		// must not hide a real fault.
		if fault.Cause == NoFault || fault.Cause == NotLeader {
			fault = Fault{Cause: cause, Tracker: r.ID, Value: reading.Value}
		}
	}
	if !in.HasWeights() {
		return in.Priority, fault
	}
	return uint8(min(max(sum, lowestPriority), highestPriority)), fault
}

// State is the previous state of an instance, as input for [Values.Next].
type State struct {
	Priority uint8
	Holds    bool
	AtFault  bool
}

// Next returns the priority and the fault of a running instance, given its previous state. It differs from [Values.Effective] after a
// reload, when some trackers have no result yet: a missing result alone must not move a VIP.
func (v Values) Next(in Instance, was State) (priority uint8, fault Fault) {
	priority, fault = v.Effective(in)
	if was.Holds && priority < was.Priority {
		// A bonus that is only missing until its script has run would let a backup preempt a healthy holder.
		best, _ := v.assumingPasses(in).Effective(in)
		priority = min(was.Priority, best)
	}
	if was.AtFault && fault.Cause == NoFault {
		// The fault lasts until the awaited tracker has a result, because a reload may only have renamed the script that fails.
		if id, awaited := v.AwaitedForTake(in); awaited {
			fault = Fault{Cause: NoResult, Tracker: id}
		}
	}
	return priority, fault
}

// AwaitedForTake returns a tracker whose first result may be a fault. Until then the node takes no VIP, but keeps one that it has.
func (v Values) AwaitedForTake(in Instance) (id ID, awaited bool) {
	for _, r := range in.Rules {
		if _, counts := v.Read(r); !counts && r.Weight == 0 {
			return r.ID, true
		}
	}
	return ID{}, false
}

// AwaitedForPreemption returns a tracker whose first result may lower the priority. Until then the node leaves the VIP to a live master,
// because it might have to give it back at once.
func (v Values) AwaitedForPreemption(in Instance) (id ID, awaited bool) {
	if !in.HasWeights() {
		return ID{}, false
	}
	for _, r := range in.Rules {
		// maySubtract is false for a bonus, whose first result can only raise the priority.
		if _, counts := v.Read(r); !counts && r.maySubtract() {
			return r.ID, true
		}
	}
	return ID{}, false
}

// assumingPasses returns the values of an instance as if its trackers without a result had passed.
func (v Values) assumingPasses(in Instance) Values {
	assumed := Values{}
	for _, r := range in.Rules {
		value, known := v[r.ID]
		switch {
		case known:
			assumed[r.ID] = value
		case r.Kind == Interface: // it is known to be missing
		case r.Kind == File: // its number cannot be guessed
		default:
			assumed[r.ID] = r.passing()
		}
	}
	return assumed
}

// IfChecksFail returns what Effective would if all checks of the instance failed.
func (v Values) IfChecksFail(in Instance) (priority uint8, fault Fault) {
	assumed := v.assumingPasses(in)
	for _, r := range in.Rules {
		// A check is a script or process that tells whether the service works, unless it is marked as advisory.
		if r.IsCheck() {
			assumed[r.ID] = r.failing()
		}
	}
	return assumed.Effective(in)
}

// OfServices returns a copy of the values of scripts and processes, for DuringPause.
func (v Values) OfServices() Values {
	some := maps.Clone(v)
	maps.DeleteFunc(some, func(id ID, _ int) bool { return !id.watchesService() })
	return some
}

// DuringPause returns the values that a holder goes by while an operator works on its services. Scripts and processes keep their values
// from the start of the pause. Otherwise the VIP would move as soon as the operator stops a service.
func (v Values) DuringPause(in Instance, atStart Values) Values {
	values := maps.Clone(v)
	for _, r := range in.Rules {
		if r.watchesService() {
			values[r.ID] = r.passing() // stays for one that a reload has added or renamed since
		}
	}
	maps.Copy(values, atStart)
	return values
}

// KeepOnly drops the values of trackers that are no longer used. They would be out of date if a later reload used them again.
func (v Values) KeepOnly(used map[ID]bool) {
	maps.DeleteFunc(v, func(id ID, _ int) bool {
		staysCurrent := id.Kind == Interface // the kernel reports all links, and only when they change
		return !used[id] && !staysCurrent
	})
}
