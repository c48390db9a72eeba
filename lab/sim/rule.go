package sim

import (
	"fmt"
	"time"
)

// Rule is a rule that a Checker judges. The zero Rule is none.
type Rule uint8

// The rules. KeepsHealthy, Live, NoSpin and Attends are about availability, the others about safety.
const (
	OneHolder    Rule = iota + 1 // at most one host answers for a claim
	OneGuard                     // at most one host runs the guarded service of a claim
	TokensGrow                   // the token of each holding is higher than all before it
	GateFirst                    // the gate knows every address before it is added
	GuardsFirst                  // nothing of a claim is left when it is released
	TrueWord                     // no node denies an address or a guard that it has
	LetsGo                       // what is no longer permitted is gone in time, and stays away
	BoundPromise                 // no node promises a claim while a take of its own may still succeed
	ByTheList                    // a node that writes at the witness follows the list of members there
	KeepsHealthy                 // a healthy holder that reaches enough others keeps its claim
	Live                         // within a time limit after the last fault one healthy node holds
	NoSpin                       // no node acts endlessly at one instant
	Attends                      // no node overlooks that something new matters to a claim
	ReadyFirst                   // the guards that come before the address run for as long as the address answers
	FreshData                    // no database serves that another one has succeeded, or has gone on without
)

// String returns the rule's name.
func (r Rule) String() string {
	names := [...]string{
		"none", "one-holder", "one-guard", "tokens-grow", "gate-first", "guards-first", "true-word", "lets-go", "bound-promise",
		"by-the-list", "keeps-healthy", "live", "no-spin", "attends", "ready-first", "fresh-data",
	}
	if int(r) < len(names) {
		return names[r]
	}
	return fmt.Sprintf("Rule(%d)", uint8(r))
}

// RuleNamed returns the rule with this name; false: there is none.
func RuleNamed(name string) (Rule, bool) {
	for r := OneHolder; r <= FreshData; r++ {
		if r.String() == name {
			return r, true
		}
	}
	return 0, false
}

// Problem is a rule that was broken.
type Problem struct {
	At   time.Duration
	Rule Rule
	Text string
}

// String returns the problem in a line.
func (p Problem) String() string {
	return fmt.Sprintf("%.6f s: %v: %s", p.At.Seconds(), p.Rule, p.Text)
}
