package text

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/solovip/solovip/status"
)

// noClaim stands in the column of the claims when an event is about the cluster.
const noClaim = "-"

// Events returns the output of `solovip events`: one event after the other, in the order given. column is the width of
// the longest name of a claim, see EventsColumn; width is the number of columns.
func Events(events []status.Event, column, width int) string {
	p := newPage(width)
	for _, e := range events {
		claim := clean(cmp.Or(e.Claim, noClaim))
		pad := strings.Repeat(" ", max(0, column-utf8.RuneCountInString(claim)))
		p.line(e.Time.Format(time.DateTime+".000")+"  "+claim+pad+"  ", Happened(e))
	}
	return p.out.String()
}

// EventsColumn returns the width that the column of the claims needs.
func EventsColumn(events []status.Event) int {
	column := len(noClaim)
	for _, e := range events {
		column = max(column, utf8.RuneCountInString(e.Claim))
	}
	return column
}

// Happened returns an event in words, without its time and its claim.
func Happened(e status.Event) string {
	if e.More > 0 {
		return fmt.Sprintf("(and %d more) %s", e.More, happened(e))
	}
	return happened(e)
}

// happened returns an event of one claim in words.
func happened(e status.Event) string {
	if e.What == status.NotHeard && e.Why == status.NoContact {
		return "no contact with " + e.Member + " yet"
	}
	var text string
	switch e.What { //nolint:exhaustive // happenedToMember has the others
	case status.Holds:
		text = e.Member + " holds the VIP"
		if e.Token > 0 {
			text += fmt.Sprintf(" (fencing token %d)", e.Token)
		}
		text += cmp.Or(outage(e), lasted("no node held it", e))
	case status.Released:
		text = e.Member + " released the VIP"
	case status.Fails:
		text = "the service FAILS on " + e.Member
	case status.Serves:
		text = e.Member + " is serving clients" + outage(e)
	case status.ProblemBegan:
		text = "problem on " + e.Member
	case status.ProblemEnded:
		return "problem cleared on " + e.Member + " (was: " + e.Why + ")"
	case status.Command:
		text = e.Member + " accepted an operator's command"
	case status.Reloaded:
		text = "the configuration was reloaded on " + e.Member
	case status.ClockSet:
		return "the clock of " + e.Member + " was set " + e.Why
	case status.Nobody:
		if text = "NOBODY holds the VIP"; e.Unsure {
			text = "NO HOLDER IS KNOWN"
		}
	case status.Corrected:
		text = "correction: " + e.Member + " held the VIP"
	case status.ServiceFailed:
		text = "the guarded services FAILED on " + e.Member
	case status.ServiceRuns:
		text = "the guarded services are running on " + e.Member + lasted("there was no service", e)
	case status.TwoHolders:
		text = "TWO HOLDERS: " + e.Member + " and " + e.Former
	case status.OneHolder:
		text = e.Member + " is the only holder again"
	default:
		text = happenedToMember(e)
	}
	if e.Why != "" {
		text += ": " + e.Why
	}
	return text
}

// happenedToMember returns the other events in words, without their reasons.
func happenedToMember(e status.Event) (text string) {
	switch e.What { //nolint:exhaustive // happened has the others
	case status.Started:
		text = "solovip started on " + e.Member
	case status.Stopping:
		text = "solovip was stopped on " + e.Member
	case status.StandbyOn:
		text = e.Member + " was put into standby mode"
	case status.StandbyOff:
		text = e.Member + " has left standby mode"
	case status.NotHeard:
		text = e.Member + " became unreachable" + seenFrom(e)
	case status.HeardAgain:
		text = e.Member + " is reachable again" + seenFrom(e)
	case status.MembersNew:
		text = "the members have changed"
	case status.NoReload:
		text = "reload refused on " + e.Member
	case status.Removed:
		text = "a reload has removed this resource group on " + e.Member + ", so that node no longer holds or monitors the group"
	case status.BucketOut:
		text = "the object-store bucket cannot vote for " + e.Member
	case status.BucketBack:
		text = "the object-store bucket can vote for " + e.Member + " again"
	case status.WitnessQuiet:
		text = "the witness does not answer " + e.Member
	case status.WitnessBack:
		text = "the witness answers " + e.Member + " again"
	case status.WasFenced:
		text = e.Member + " was fenced"
	case status.WasCleared:
		text = e.Member + " is no longer fenced"
	case status.WasShot:
		text = e.Former + " had " + e.Member + " switched off"
	case status.TookOnWord:
		text = e.Member + " took the VIP by a forced takeover"
	default: // of a newer version
		text = strings.TrimSpace(string(e.What) + " " + e.Member)
	}
	return text
}

// seenFrom names the member that has lost or found another one, if the event is of the merged history.
func seenFrom(e status.Event) string {
	if e.By == "" {
		return ""
	}
	return " from " + e.By
}

// outage says for how long the service was down before an event; empty: the event ends no outage.
func outage(e status.Event) string {
	e.GapMS = e.OutageMS
	return lasted("there was no service", e)
}

// lasted says for how long something was so before an event; empty: not at all, or that is not known.
func lasted(what string, e status.Event) string {
	switch {
	case e.GapMS <= 0:
		return ""
	case e.Unsure:
		return "; " + what + " for up to " + span(e.GapMS)
	case e.AtLeast:
		return "; " + what + " for " + span(e.GapMS) + " or longer"
	}
	return "; " + what + " for " + span(e.GapMS)
}
