package witness

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// A permission is for the name of a claim. While the files of two nodes differ, one address can be in claims of
// two names, and a permission for one name says nothing about the other. So each record also lists what its
// holder has by the claim.

// things keeps the addresses and guarded services of claims.
type things struct {
	has  map[string]string   // by claim: what this node has by it, or is about to have
	in   map[string][]string // by thing: the claims whose records list it
	ours map[string][]string // by claim: its things in this node's configuration; while a reload moves a thing, two claims have it

	// overtaken has, by claim, the holder of a record that was ended for it. That may have happened in an earlier Swap than the take.
	overtaken map[string]string

	untold bool // the record of a held claim may be outdated
	known  bool // differ is up to date
	differ bool
}

func newThings() things {
	return things{has: map[string]string{}, in: map[string][]string{}, ours: map[string][]string{}, overtaken: map[string]string{}}
}

// Consists sets which things the claim has in this node's configuration; none: the claim is not configured any more.
func (l *Lease) Consists(claim string, of []string) {
	t := &l.things
	t.ours[claim] = slices.Clone(of)
	if len(of) == 0 {
		delete(t.ours, claim)
	}
	t.known = false
	l.Has(claim, of)
}

// Has sets which of them are on this node or are being put on. It reports whether that has to be written to the witness.
func (l *Lease) Has(claim string, things []string) (news bool) {
	has := strings.Join(things, " ")
	if l.things.has[claim] == has {
		return false
	}
	l.things.has[claim] = has
	_, held := l.held[claim]
	l.things.untold = l.things.untold || held
	return held
}

// tellThings adds to the Swap what has changed in held claims.
func (l *Lease) tellThings(s *Swap) {
	if !l.things.untold {
		return
	}
	l.things.untold = false
	for _, claim := range slices.Sorted(maps.Keys(l.held)) {
		c := l.claims[claim]
		guardMS := l.guards[claim].Milliseconds()
		upToDate := c.Record.Has == l.things.has[claim] && c.Record.GuardMS == guardMS
		if _, written := s.IfClaims[claim]; written || upToDate {
			continue
		}
		if l.things.untold = true; s.full() { // it stays set until the new record is seen
			return
		}
		c.Record.Has = l.things.has[claim]
		c.Record.GuardMS = guardMS
		s.Claims = append(s.Claims, c.Record)
		s.IfClaims[claim] = c.Version
	}
}

// overtake adds to a Swap that takes a claim the release of expired claims of other names that have the same
// things. Otherwise a holder of such a claim could return and go on, because nobody has taken the claim of that name.
func (l *Lease) overtake(now time.Time, s *Swap, claim string) {
	for thing := range strings.FieldsSeq(l.things.has[claim]) {
		for _, name := range l.things.in[thing] {
			c := l.claims[name]
			_, written := s.IfClaims[name]
			if r := c.Record; name != claim && !written && !s.full() && !r.Released && r.Holder != l.cfg.Node && !now.Before(l.freeAt(now, c)) {
				l.things.overtaken[claim] = r.Holder
				l.evict(s, r)
				r.Released, r.To, r.Unsettled = true, "", true
				s.Claims = append(s.Claims, r)
				s.IfClaims[name] = c.Version
			}
		}
	}
	if holder, ended := l.things.overtaken[claim]; ended {
		l.from[claim] = holder
	}
	if !s.full() { // the take follows in this Swap
		delete(l.things.overtaken, claim)
	}
}

// know stores a claim's record.
func (l *Lease) know(name string, c seenClaim) {
	l.unchanged = unchanged{}
	l.things.known = l.things.known && l.claims[name].Record.Released == c.Record.Released
	if before := l.claims[name].Record.Has; before != c.Record.Has {
		in := l.things.in
		for thing := range strings.FieldsSeq(before) {
			if in[thing] = slices.DeleteFunc(in[thing], func(claim string) bool { return claim == name }); len(in[thing]) == 0 {
				delete(in, thing)
			}
		}
		for thing := range strings.FieldsSeq(c.Record.Has) {
			in[thing] = append(in[thing], name)
			slices.Sort(in[thing])
		}
		l.things.known = false
	}
	l.claims[name] = c
}

// Differ reports whether a record has something of this node's claims in a claim of another name. Then the
// files of the nodes differ. Released records do not count: that of a claim which was renamed stays for ever.
func (l *Lease) Differ() bool {
	t := &l.things
	if t.known {
		return t.differ
	}
	t.known, t.differ = true, false
	for ours, things := range t.ours {
		heldUnderOtherName := func(claim string) bool { return claim != ours && !l.claims[claim].Record.Released }
		for _, thing := range things {
			t.differ = t.differ || slices.ContainsFunc(t.in[thing], heldUnderOtherName)
		}
	}
	return t.differ
}

// Elsewhere returns the record of another node that has the thing in a claim of another name, or may still have
// it. If two nodes took the thing at the same time, the first one has it.
func (l *Lease) Elsewhere(now time.Time, claim, thing string) (ClaimRecord, bool) {
	mine := l.claims[claim]
	has := mine.Record.Holder == l.cfg.Node && !mine.Record.Released && slices.Contains(l.things.in[thing], claim)
	for _, name := range l.things.in[thing] {
		c := l.claims[name]
		if name != claim && !c.Record.Released && c.Record.Holder != l.cfg.Node && now.Before(l.freeAt(now, c)) && (!has || c.Version < mine.Version) {
			return c.Record, true
		}
	}
	return ClaimRecord{}, false
}

// Lists reports whether the record of a claim that this node holds lists the thing. Whoever takes the thing later sees that.
func (l *Lease) Lists(thing string) bool {
	return slices.ContainsFunc(l.things.in[thing], func(claim string) bool {
		_, held := l.held[claim]
		return held && !l.claims[claim].Record.Released
	})
}
