package tokens

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/arbiter"
)

// A claim's fencing token is a number that grows with each new holder, so that storage can reject an earlier one. This file keeps the
// highest tokens of all claims. A token is "known" if some node has held with it, and "reserved" if a node has asked for votes with it, and
// may be holding unseen.

// MaxNames limits the records, so that names from the network cannot fill the memory. A configured claim gets a record all the same.
const MaxNames = 4096

// Table holds the token Record of every claim that this member has heard of. It includes claims that are not configured here, because a
// reload may add one or rename one, and its tokens must keep growing.
type Table struct {
	records      map[string]*Record
	unconfigured arbiter.Token // the result of HighestUnconfigured
	cached       bool          // unconfigured is up to date
}

// NewTable returns a Table with the tokens that are on disk.
func NewTable(stored map[string]arbiter.Token) *Table {
	t := &Table{records: map[string]*Record{}}
	for claim, token := range stored {
		*t.Of(claim) = Record{known: token, stored: token}
	}
	return t
}

// Of returns the claim's record, and creates it if there is none. If the table is full, the new record is not kept.
func (t *Table) Of(claim string) *Record {
	r := t.records[claim]
	if r == nil {
		r = &Record{}
		if len(t.records) < MaxNames {
			t.records[claim] = r
		}
	}
	return r
}

// Names returns the sorted names of the claims that have a record.
func (t *Table) Names() []string { return slices.Sorted(maps.Keys(t.records)) }

// Configure notes that this member has the claim, and returns its record. That is kept even if the table is full: otherwise this
// node would not learn the tokens of a claim that it can take.
func (t *Table) Configure(claim string) *Record {
	r := t.Of(claim)
	r.configured = true
	t.records[claim] = r
	t.cached = false
	return r
}

// Unconfigure notes that a reload has removed the claim. Its record stays, because it may come back, also under another name.
func (t *Table) Unconfigure(claim string) {
	r := t.Of(claim)
	r.configured = false
	r.known = r.Highest() // HighestUnconfigured has to cover the reserved tokens, too
	t.cached = false
}

// Learn raises the claim's known token to one that this member has heard of. A token of 0 is ignored. Each call can raise the known token
// only by a limited step (Token.Bounded), so that one corrupt token cannot use up the whole range.
func (t *Table) Learn(claim string, token arbiter.Token) {
	if token == 0 {
		return
	}
	r := t.Of(claim)
	r.known = max(r.known, token.Bounded(r.known))
	if !r.configured {
		t.unconfigured = max(t.unconfigured, r.known)
	}
}

// SawHolder notes that another node holds the claim with the token, or has held it. A token of 0 is ignored.
//
// A holder with a lower token than the one noted here counts as superseded, and may be refused a renewal. A corrupt, huge token would thus
// supersede every real holder. So the noted token is capped at the known token, which Learn raises only in limited steps.
func (t *Table) SawHolder(claim string, token arbiter.Token) {
	if token == 0 {
		return
	}
	r := t.Of(claim)
	r.Hold(min(token, r.known))
}

// HighestUnconfigured returns the highest token of the claims that are not configured here. A new holding has to exceed it: one of
// them may be its claim under an earlier name, and storage that checks tokens refuses a lower one.
func (t *Table) HighestUnconfigured() arbiter.Token {
	if t.cached {
		return t.unconfigured
	}
	t.unconfigured = 0
	for _, r := range t.records {
		if !r.configured {
			t.unconfigured = max(t.unconfigured, r.known)
		}
	}
	t.cached = true
	return t.unconfigured
}
