package wording

import (
	"fmt"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/tracking"
)

// The faults of trackers.
//
//nolint:gochecknoglobals // a table
var (
	NoResultYet = with1[tracking.ID]("no-result-yet", "%v has no result yet")

	trackerDown      = with1[tracking.ID]("tracker-down", "%v is down")
	trackerUp        = with1[tracking.ID]("tracker-up", "%v is up")
	notLeader        = with1[tracking.ID]("not-leader", "this node is not the leader, according to %v")
	fileSays         = with2[tracking.ID, int]("file-says", "%v says %d")
	interfaceMissing = with1[tracking.ID]("interface-missing", "%v does not exist, or that name is only an alternative name (altname)")
)

// TrackerFault returns a fault as reports carry it. own is the interface of the instance.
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
			why.Code = arbiter.ReasonLinkDown // the status then advises to set it up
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

// TrackerState says what a value does to the priority, as in "is down (-2)"; empty: nothing.
func TrackerState(r tracking.Reading) string {
	add, _ := r.Effect()
	switch {
	case add == 0 && r.IsBonus():
		return fmt.Sprintf("is down (its %+d is not added)", r.Weight)
	case add == 0:
		return ""
	case r.Kind == tracking.File:
		return fmt.Sprintf("says %d (%+d)", r.Value, add)
	case r.Value == tracking.Down:
		return fmt.Sprintf("is down (%+d)", add)
	}
	return fmt.Sprintf("is up (%+d)", add)
}

// TrackerEffect is TrackerState after the tracker's name.
func TrackerEffect(r tracking.Reading) string { return r.String() + " " + TrackerState(r) }

// Weights returns a line for each tracker that explains the priority of an instance.
func Weights(values tracking.Values, in tracking.Instance) (lines []string) {
	if !in.HasWeights() {
		return nil
	}
	for _, rule := range in.Rules {
		reading, counts := values.Read(rule)
		add, _ := reading.Effect()
		explains := add != 0 || rule.IsBonus() // a bonus that is missing does, too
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
