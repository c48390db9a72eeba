package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/status"
)

const (
	// day is how long the lanes go back at most.
	day = 24 * time.Hour
	// maxLanes is how many claims have a lane.
	maxLanes = 20
	// colours is how many colours the style sheet has for members.
	colours = 6
	// visible is the width of the narrowest part that is bad, in percent.
	visible = 0.4
)

// history shows who held the claims. Its axis is as short as the latest change allows, so that a failover can be seen.
type history struct {
	Lanes         []lane
	Start, Middle string // the labels of the axis
}

// track has the spells of a claim during the last day.
type track struct {
	claim   string
	spells  []spell
	outages []outage
	colour  map[string]string // by holder
}

// lane shows who held a claim.
type lane struct {
	Claim string
	Parts []part
	Text  string // the latest changes in words
}

// part is the time for which one member held the claim, or nobody.
type part struct {
	X, Width string // in percent of the lane
	Class    string
	Label    string // empty if there is no room for it
	Title    string
}

// spell is a time with the same holder, until the next one.
type spell struct {
	from   time.Time
	holder string // empty: nobody
	two    bool   // holder names two
}

// historyOf draws the tracks on one axis.
func historyOf(tracks []track, now time.Time) history {
	latest := day
	for _, t := range tracks {
		latest = min(latest, now.Sub(t.spells[len(t.spells)-1].from))
		for _, o := range t.outages {
			latest = min(latest, now.Sub(o.from))
		}
	}
	axis := day
	for _, shorter := range []time.Duration{6 * time.Hour, time.Hour, 10 * time.Minute, time.Minute} {
		if latest < shorter*3/4 {
			axis = shorter
		}
	}
	h := history{Start: axisLabel(axis), Middle: axisLabel(axis / 2)}
	for _, t := range tracks {
		h.Lanes = append(h.Lanes, lane{t.claim, append(t.parts(axis, now), t.outageParts(axis, now)...), inWords(t.spells, now)})
	}
	return h
}

func axisLabel(d time.Duration) string {
	if d >= time.Hour {
		return fmt.Sprintf("%.0f h ago", d.Hours())
	}
	return span(d.Milliseconds()) + " ago"
}

// tracksOf returns a track for each claim. events are those of the cluster, oldest first.
func tracksOf(s status.Snapshot, events []status.Event, now time.Time) []track {
	colour := map[string]string{}
	members := []string{s.Node}
	for _, p := range s.Peers {
		members = append(members, p.Name)
	}
	slices.Sort(members) // so that each member has the same colour on the pages of all
	for i, name := range members {
		colour[name] = fmt.Sprintf("m%d", i%colours)
	}
	all, names := spellsOf(events), namesOf(s)
	var tracks []track
	for _, c := range s.Claims[:min(len(s.Claims), maxLanes)] {
		spells := upToNow(all[c.Name], c, s.Node, now)
		for i, p := range spells {
			spells[i].holder = cmp.Or(names[p.holder], p.holder)
		}
		if spells = recent(spells, now); len(spells) > 0 {
			tracks = append(tracks, track{c.Name, spells, outagesOf(events, c.Name, now), colour})
		}
	}
	return tracks
}

// spellsOf returns the spells by claim. The gap of a failover is a spell without a holder; that of a handover is too short for one.
func spellsOf(events []status.Event) map[string][]spell {
	all := map[string][]spell{}
	for _, e := range events {
		switch e.What { //nolint:exhaustive // the others say nothing about a holder
		case status.Holds, status.OneHolder:
			before, lost := all[e.Claim], e.Time.Add(-time.Duration(e.GapMS)*time.Millisecond)
			if e.GapMS >= time.Second.Milliseconds() && len(before) > 0 && lost.After(before[len(before)-1].from) {
				before = append(before, spell{from: lost})
			}
			all[e.Claim] = append(before, spell{from: e.Time, holder: e.Member})
		case status.Nobody:
			all[e.Claim] = append(all[e.Claim], spell{from: e.Time})
		case status.Released:
			before := all[e.Claim]
			if len(before) > 0 && before[len(before)-1].holder == e.Member { // a frozen holder releases after the next take
				all[e.Claim] = append(before, spell{from: e.Time})
			}
		case status.TwoHolders:
			all[e.Claim] = append(all[e.Claim], spell{from: e.Time, holder: e.Member + " and " + e.Former, two: true})
		}
	}
	return all
}

// namesOf returns the names of the peers by the sources of their adverts. An event has that address while the sender is not known.
func namesOf(s status.Snapshot) map[string]string {
	names := map[string]string{}
	for _, p := range s.Peers {
		for _, r := range p.Claims {
			if r.Address != "" {
				names[r.Address] = p.Name
			}
		}
	}
	return names
}

// upToNow adds the present holder, if that is not recorded yet.
func upToNow(all []spell, c status.Claim, here string, now time.Time) []spell {
	holder := c.Holder
	if c.Phase == status.Held {
		holder = here
	}
	if holder == "" || len(all) > 0 && (all[len(all)-1].holder == holder || all[len(all)-1].two) {
		return all
	}
	return append(all, spell{from: now.Add(-time.Duration(max(0, c.HolderMS)) * time.Millisecond), holder: holder})
}

// recent returns the spells of the last day. The first one may have begun before.
func recent(all []spell, now time.Time) []spell {
	var last []spell
	for i, p := range all {
		if i+1 < len(all) && !all[i+1].from.After(now.Add(-day)) || p.from.After(now) { // over, or the clock was changed
			continue
		}
		if n := len(last); n > 0 && last[n-1].holder == p.holder {
			continue // taken again, or seen again after a restart
		}
		last = append(last, p)
	}
	return last
}

// parts returns what is drawn. A short time without a holder, or with two, is drawn wide enough to be seen.
func (t track) parts(axis time.Duration, now time.Time) []part {
	const labelled = 12 // percent
	var long, short []part
	for i, p := range t.spells {
		until := now
		if i+1 < len(t.spells) {
			until = t.spells[i+1].from
		}
		if now.Sub(until) >= axis {
			continue
		}
		x := max(0, 100-100*now.Sub(p.from).Hours()/axis.Hours())
		width := 100 - 100*now.Sub(until).Hours()/axis.Hours() - x
		shown := part{Class: t.colour[p.holder], Label: p.holder, Title: said(p.holder) + " from " + clock(p.from, now) + " to " + clock(until, now)}
		bad := p.holder == "" || p.two
		if bad {
			shown.Class, width = "bad", max(width, visible)
		}
		if width < labelled {
			shown.Label = ""
		}
		shown.X, shown.Width = fmt.Sprintf("%.2f%%", min(x, 100-width)), fmt.Sprintf("%.2f%%", width)
		if bad {
			short = append(short, shown)
		} else {
			long = append(long, shown)
		}
	}
	return append(long, short...) // what is bad is on top
}

// inWords says the latest changes first.
func inWords(spells []spell, now time.Time) string {
	const named = 4
	var words []string
	for _, p := range slices.Backward(spells) {
		if len(words) == named {
			words = append(words, fmt.Sprintf("and %d earlier periods", len(spells)-named))
			break
		}
		words = append(words, said(p.holder)+" from "+clock(p.from, now))
	}
	return strings.Join(words, ", ")
}

func said(holder string) string {
	if holder == "" {
		return "no known holder"
	}
	return holder
}

// clock returns a time of the last day, or the date of an earlier one.
func clock(t, now time.Time) string {
	if now.Sub(t) > day {
		return t.In(now.Location()).Format("2006-01-02")
	}
	return t.In(now.Location()).Format("15:04:05")
}
