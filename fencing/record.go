package fencing

import (
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Cause is why a fencing happened. The same word is used in the ledger and in every status.
type Cause string

// The causes.
const (
	Permission Cause = "permission" // the permission expired before it was renewed
	Outranked  Cause = "outranked"  // another node holds the claim with a higher token or, without tokens, a higher rank
	Lost       Cause = "lost"       // the witness gave the claim to another node
	Operator   Cause = "operator"   // an operator ran `fence now`
	Word       Cause = "word"       // an operator vouched that unreachable nodes are off, so that this node could take the claim
	Crash      Cause = "crash"      // a worker ended without releasing the claim; its successor cleaned up
	Guard      Cause = "guard"      // a guarded service could not be verified to be stopped
	Isolation  Cause = "isolation"  // an agent was told to switch another node off
)

// InWords says what has happened to the fenced node, as in "its permission expired".
func (c Cause) InWords() string {
	switch c {
	case Permission:
		return "its permission expired"
	case Outranked:
		return "it found another holder that outranks it"
	case Lost:
		return "the witness gave the lease to another node"
	case Operator:
		return "an operator gave the command"
	case Crash:
		return "its daemon exited without releasing the VIP"
	case Guard:
		return "it could not stop a guarded service"
	case Word, Isolation: // these records fence no node out
	}
	return "a fencing with the cause \"" + string(c) + "\" was recorded"
}

// Result is the progress of a fencing.
type Result string

// The results.
const (
	UnderWay Result = "under way" // not all steps are verified yet
	Done     Result = "done"      // all steps are verified
	Failed   Result = "failed"    // a step has failed; it is tried again unless the record says otherwise
)

// Evidence is one fact that was known at the time of a decision: who reported what, by which
// path, and how old the report was.
type Evidence struct {
	Source string `json:"source"`         // witness, mesh, promise, vrrp, arp, reference, agent, guard or operator
	Who    string `json:"who,omitempty"`  // the node or station that the fact is about
	Path   string `json:"path,omitempty"` // direct, or via NAME
	AgeMS  int64  `json:"age_ms"`         // -1: nothing was ever heard
	Says   string `json:"says"`
}

// Step is one action of a fencing.
type Step struct {
	What  string `json:"what"`
	AtMS  int64  `json:"at_ms"`           // when the step was verified or last failed, since the beginning of the fencing
	Tries int    `json:"tries,omitempty"` // absent if there was only one
	Error string `json:"error,omitempty"` // of the last attempt
}

// Clearing describes how the ban of a fencing ended.
type Clearing struct {
	AtMS int64  `json:"at_ms"` // since the beginning of the fencing; -1: not known, because the host was rebooted since
	By   string `json:"by"`    // operator, or rule
	Why  string `json:"why"`
}

// Record is one fencing, stored as a line of the ledger. The first line is written when the fencing begins,
// so that a crash on the way leaves a trace. A later line with the same ID replaces an earlier one.
type Record struct {
	ID       string        `json:"id"`      // unique on this node, across restarts
	Time     time.Time     `json:"time"`    // the beginning by the wall clock, for people
	Boot     string        `json:"boot"`    // the kernel's boot id
	BootMS   int64         `json:"boot_ms"` // the beginning by the boot clock
	Node     string        `json:"node"`
	Mode     string        `json:"mode"`
	Claim    string        `json:"claim"`
	Target   string        `json:"target,omitempty"` // with cause Isolation: the node to be switched off
	Cause    Cause         `json:"cause"`
	Why      string        `json:"why"`
	Token    arbiter.Token `json:"token"` // the token of the holding that ended
	Evidence []Evidence    `json:"evidence,omitempty"`
	Actions  []Step        `json:"actions,omitempty"`
	Result   Result        `json:"result"`
	DoneMS   int64         `json:"done_ms,omitempty"` // when the result was reached, since the beginning
	To       string        `json:"to,omitempty"`      // the node that was to take over
	Cleared  *Clearing     `json:"cleared,omitempty"` // nil: the node has to stay out of the claim

	// Began is the beginning on the boot clock of this boot. The daemon derives Time, Boot and BootMS from it.
	Began time.Time `json:"-"`
}

// The limits of a record. They keep a line below MaxLine even if each byte needs six when it is encoded.
const (
	maxText     = 200 // bytes of one string
	maxEvidence = 32  // number of entries
	maxSteps    = 16
)

// Step records the outcome of an action. now is on the boot clock. A repeated action replaces its earlier entry.
func (r *Record) Step(now time.Time, what string, err error) {
	s := Step{What: what, AtMS: now.Sub(r.Began).Milliseconds()}
	if err != nil {
		s.Error = err.Error()
	}
	i := slices.IndexFunc(r.Actions, func(o Step) bool { return o.What == what })
	switch {
	case i >= 0:
		s.Tries = max(r.Actions[i].Tries, 1) + 1
		r.Actions[i] = s
	case len(r.Actions) < maxSteps:
		r.Actions = append(r.Actions, s)
	}
	if r.Result != Done {
		r.Result = UnderWay
		if slices.ContainsFunc(r.Actions, func(o Step) bool { return o.Error != "" }) {
			r.Result = Failed
		}
	}
}

// Finish records that all steps are verified.
func (r *Record) Finish(now time.Time) {
	r.Result, r.DoneMS = Done, now.Sub(r.Began).Milliseconds()
}

// Clear records who ended the ban, and why.
func (r *Record) Clear(now time.Time, by, why string) {
	at := int64(-1)
	if !r.Began.IsZero() {
		at = now.Sub(r.Began).Milliseconds()
	}
	r.Cleared = &Clearing{AtMS: at, By: by, Why: why}
}

// Open reports whether the node has to stay out of the claim because of this fencing. It is always false if
// another node was switched off.
func (r *Record) Open() bool { return r.Cleared == nil && r.Target == "" }

// Clone returns a deep copy, which can be written while r changes.
func (r *Record) Clone() Record {
	c := *r
	c.Evidence, c.Actions = slices.Clone(r.Evidence), slices.Clone(r.Actions)
	if r.Cleared != nil {
		cleared := *r.Cleared
		c.Cleared = &cleared
	}
	return c
}

// trim shortens everything that exceeds the limits of a line.
func (r *Record) trim() {
	cut := func(s *string) {
		if len(*s) > maxText {
			*s = strings.ToValidUTF8((*s)[:maxText], "") + "..."
		}
	}
	for _, s := range []*string{&r.ID, &r.Boot, &r.Mode, &r.Node, &r.Claim, &r.Target, (*string)(&r.Cause), &r.Why, (*string)(&r.Result), &r.To} {
		cut(s)
	}
	r.Evidence = r.Evidence[:min(len(r.Evidence), maxEvidence)]
	r.Actions = r.Actions[:min(len(r.Actions), maxSteps)]
	for i := range r.Evidence {
		e := &r.Evidence[i]
		for _, s := range []*string{&e.Source, &e.Who, &e.Path, &e.Says} {
			cut(s)
		}
	}
	for i := range r.Actions {
		cut(&r.Actions[i].What)
		cut(&r.Actions[i].Error)
	}
	if r.Cleared != nil {
		cut(&r.Cleared.By)
		cut(&r.Cleared.Why)
	}
}
