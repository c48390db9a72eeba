package witnessd

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/status"
)

// This file keeps the latest report of each member, from which the witness's status tells who is reachable and who holds each claim.

// heardWithin is how long a member counts as reachable after its last report.
const heardWithin = time.Second

// reports has the latest report of each member of a cluster, for the status of a witness.
type reports struct {
	mu       sync.Mutex // guards the fields below
	last     map[string]heardReport
	releases map[string]heardRelease
}

// heardRelease records the last packet from a member's address that came from an incompatible release of solovip.
type heardRelease struct {
	mismatch status.Mismatch
	at       time.Time
}

func (r *reports) noteRelease(now time.Time, name string, mismatch status.Mismatch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.releases == nil {
		r.releases = map[string]heardRelease{}
	}
	r.releases[name] = heardRelease{mismatch, now}
}

type heardReport struct {
	report arbiter.Report
	at     time.Time
}

func (r *reports) note(now time.Time, report arbiter.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if before, known := r.last[report.Node]; known && !report.Newer(before.report) {
		return
	}
	if r.last == nil {
		r.last = map[string]heardReport{}
	}
	r.last[report.Node] = heardReport{report: report.Sorted(), at: now}
}

// of returns the latest report of each of the members.
func (r *reports) of(now time.Time, members []arbiter.Member) []status.Heard {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []status.Heard
	for _, m := range members {
		last, known := r.last[m.Name]
		h := status.Heard{Report: last.report, Fresh: known && now.Sub(last.at) <= heardWithin, AgeMS: now.Sub(last.at).Milliseconds()}
		h.Report.Node, h.Report.Witness = m.Name, m.Witness
		if other := r.releases[m.Name]; !h.Fresh && now.Sub(other.at).Milliseconds() <= status.MismatchForMS {
			h.Mismatch = other.mismatch
		}
		all = append(all, h)
	}
	return all
}

// claimsOf returns the claims that the reports name, and who holds each.
func claimsOf(all []status.Heard) []control.WitnessClaim {
	holders := map[string][]string{}
	for _, h := range all {
		for _, c := range h.Report.Claims {
			if holders[c.Claim] == nil {
				holders[c.Claim] = []string{}
			}
			if c.Holds && h.Fresh {
				holders[c.Claim] = append(holders[c.Claim], h.Report.Node)
			}
		}
	}
	claims := []control.WitnessClaim{}
	for _, name := range slices.Sorted(maps.Keys(holders)) {
		claims = append(claims, control.WitnessClaim{Name: name, Holders: holders[name]})
	}
	return claims
}
