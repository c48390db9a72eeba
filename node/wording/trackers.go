package wording

import (
	"fmt"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/tracking"
)

// This file words the results of trackers: the scripts, processes, files and interfaces that a VRRP instance watches, as in keepalived. A
// tracker either changes the instance's priority by its weight, or puts the instance into FAULT. A "bonus" is a tracker with a positive
// weight, which is added only while it is up. Package tracking does the arithmetic.

// The reasons why a tracker puts an instance into FAULT.
//
//nolint:gochecknoglobals // a table
var (
	NoResultYet = with1[tracking.ID]("no-result-yet", "%v has no result yet")

	trackerDown      = with1[tracking.ID]("tracker-down", "%v is down")
	trackerUp        = with1[tracking.ID]("tracker-up", "%v is up")
	notLeader        = with1[tracking.ID]("not-leader", "this node is not the leader, according to %v")
	fileSays         = with2[tracking.ID, int]("file-says", "%v contains the value %d")
	interfaceMissing = with1[tracking.ID]("interface-missing", "%v does not exist, or that name is only an alternative name (altname)")
)

// TrackerFault returns a fault in the form that is sent to other members: its text, and a code by which the status picks a remedy. own is
// the interface on which the instance sends its adverts.
func TrackerFault(f tracking.Fault, own string) arbiter.Reason {
	why := arbiter.Reason{Code: arbiter.ReasonOther, Subject: f.Tracker.Name}
	switch f.Cause {
	case tracking.NoFault:
		return arbiter.Reason{}
	case tracking.NotLeader:
		why = notLeader(f.Tracker).Reason(arbiter.ReasonFollower)
	case tracking.NoResult:
		why = NoResultYet(f.Tracker).Reason(arbiter.ReasonOther)
	case tracking.Missing:
		why = interfaceMissing(f.Tracker).Reason(arbiter.ReasonOther)
	case tracking.FileNumber:
		why.Text = fileSays(f.Tracker, f.Value).String()
	case tracking.IsUp:
		why.Text = trackerUp(f.Tracker).String()
	case tracking.IsDown:
		why.Text = trackerDown(f.Tracker).String()
		if f.Tracker.Kind == tracking.Interface {
			why.Code = arbiter.ReasonLinkDown // the status then advises `ip link set ... up`
		}
	}
	// The status has a remedy of its own for the interface that carries the adverts.
	ownInterface := f.Tracker == tracking.ID{Kind: tracking.Interface, Name: own}
	if ownInterface && why.Code == arbiter.ReasonOther {
		why.Code = arbiter.ReasonInterface
		why.Subject = own
	}
	return why
}

// TrackerState says what a tracker's value does to the priority, as in "is down (-2)". It returns "" if the value has no effect.
func TrackerState(r tracking.Reading) string {
	// add is what the tracker currently adds to the priority, and is negative for a penalty.
	add, _ := r.Effect()
	switch {
	case add == 0 && r.IsBonus():
		return fmt.Sprintf("is down (its weight of %+d is not added)", r.Weight)
	case add == 0:
		return ""
	case r.Kind == tracking.File:
		return fmt.Sprintf("contains the value %d (%+d)", r.Value, add)
	case r.Value == tracking.Down:
		return fmt.Sprintf("is down (%+d)", add)
	}
	return fmt.Sprintf("is up (%+d)", add)
}

// TrackerEffect returns the tracker's name followed by its TrackerState, as in "script web is down (-2)".
func TrackerEffect(r tracking.Reading) string { return r.String() + " " + TrackerState(r) }

// Weights explains an instance's priority, with one line for each tracker that changes it, and for each bonus that is missing.
func Weights(values tracking.Values, in tracking.Instance) (lines []string) {
	// The owner of the addresses keeps its priority of 255, whatever its trackers say.
	if !in.HasWeights() {
		return nil
	}
	for _, rule := range in.Rules {
		// counts is false while the tracker has no result yet.
		reading, counts := values.Read(rule)
		add, _ := reading.Effect()
		explains := add != 0 || rule.IsBonus() // a missing bonus adds 0, but explains a low priority
		if counts && explains {
			lines = append(lines, TrackerEffect(reading))
		}
	}
	return lines
}

// TrackerValue says whether a script or process is up, as in "script web is down".
func TrackerValue(r tracking.Reading) Phrase {
	if r.Value == tracking.Down {
		return trackerDown(r.ID)
	}
	return trackerUp(r.ID)
}
