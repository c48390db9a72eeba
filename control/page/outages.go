package page

import (
	"fmt"
	"slices"
	"time"

	"github.com/solovip/solovip/control/text"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/status/timeline"
)

const (
	// noticeable is the shortest handover that a lane shows as an outage. One with a failure is shown however short it was.
	noticeable = time.Second
	// maxEvents is how many events the page lists.
	maxEvents = 12
)

// outage is a time in which a claim's service was known to be down.
type outage struct {
	from, until time.Time
	event       status.Event // that has ended it, or else begun it
}

// outagesOf returns those of one claim during the last day. The last one may go on.
func outagesOf(events []status.Event, claim string, now time.Time) (all []outage) {
	var failure *status.Event // of the outage that goes on
	for i := range events {
		e := &events[i]
		lasted := time.Duration(e.OutageMS) * time.Millisecond
		switch {
		case e.Claim != claim:
		case e.What == status.Fails && failure == nil:
			failure = e
		case e.What == status.Removed:
			failure = nil
		case lasted >= noticeable, lasted > 0 && failure != nil:
			all = append(all, outage{from: e.Time.Add(-lasted), until: e.Time, event: *e})
			failure = nil
		}
	}
	if failure != nil {
		all = append(all, outage{from: failure.Time, until: now, event: *failure})
	}
	return slices.DeleteFunc(all, func(o outage) bool { return now.Sub(o.until) > day || o.from.After(now) })
}

// outageParts returns what is drawn on top of the holders.
func (t track) outageParts(axis time.Duration, now time.Time) (parts []part) {
	for _, o := range t.outages {
		if now.Sub(o.until) >= axis {
			continue
		}
		x := max(0, 100-100*now.Sub(o.from).Hours()/axis.Hours())
		width := max(visible, 100-100*now.Sub(o.until).Hours()/axis.Hours()-x)
		parts = append(parts, part{
			X: fmt.Sprintf("%.2f%%", min(x, 100-width)), Width: fmt.Sprintf("%.2f%%", width), Class: "bad outage",
			Title: text.Happened(o.event),
		})
	}
	return parts
}

// latestEvents returns the last events in words, the newest first.
func latestEvents(events []status.Event, now time.Time) (lines []line) {
	const enough = 5000 // for a few moves of a thousand claims
	folded := timeline.Fold(events[max(0, len(events)-enough):])
	for _, e := range slices.Backward(folded[max(0, len(folded)-maxEvents):]) {
		words := text.Happened(e)
		if e.Claim != "" {
			words = e.Claim + ": " + words
		}
		lines = append(lines, line{Label: clock(e.Time, now), Text: words})
	}
	return lines
}
