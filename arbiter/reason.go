package arbiter

import "cmp"

// Reason says why a node may not hold a claim. Programs decide by Code and Subject; Text is for people. The zero Reason is none.
type Reason struct {
	Code    ReasonCode
	Subject string
	Text    string
}

// ReasonCode classifies a Reason. Reports carry it, so a code never changes its meaning. Treat an unknown one as ReasonOther.
type ReasonCode string

// The codes.
const (
	ReasonOther      ReasonCode = "other"      // none of those below
	ReasonStopping   ReasonCode = "stopping"   // the daemon is being stopped in order
	ReasonWaiting    ReasonCode = "waiting"    // it ends by itself when a former promise expires
	ReasonManual     ReasonCode = "manual"     // the text names a command that ends it
	ReasonNotMember  ReasonCode = "not-member" // as ReasonManual; Subject is the address with which to add the node
	ReasonRenamed    ReasonCode = "renamed"    // as ReasonManual; Subject is the name by which the members know the node
	ReasonFenced     ReasonCode = "fenced"     // the node is fenced from the claim
	ReasonRecovering ReasonCode = "recovering" // guarded services have failed, and have not run for long enough since
	ReasonSucceeded  ReasonCode = "succeeded"  // another node has run the guarded service since, and this one is not cleared
	ReasonFollower   ReasonCode = "follower"   // another program chooses a leader, and has not chosen this node
	ReasonLinkDown   ReasonCode = "link-down"  // the interface in Subject is down
	ReasonInterface  ReasonCode = "interface"  // the instance's own interface, in Subject, is missing or lacks an address

	// These are only in verdicts and forecasts.

	ReasonHeld       ReasonCode = "held"       // another node holds the claim, is promised it, or sends adverts
	ReasonPermission ReasonCode = "permission" // no source gives permission
	ReasonStation    ReasonCode = "station"    // another station answers for an address
	ReasonUnanswered ReasonCode = "unanswered" // a peer or the link has not answered yet
	ReasonIsolated   ReasonCode = "isolated"   // a peer is not reached, and on_isolation does not allow a take
	ReasonReference  ReasonCode = "reference"  // the reference address does not answer
	ReasonRehearsal  ReasonCode = "rehearsal"  // the node would take the claim, but has found that it would not serve
)

// Because returns a Reason without a subject, or the zero Reason if text is empty.
func Because(code ReasonCode, text string) Reason {
	if text == "" {
		return Reason{}
	}
	return Reason{Code: code, Text: text}
}

// Manual reports whether the text names a command for an operator.
func (r Reason) Manual() bool {
	return r.Code == ReasonManual || r.Code == ReasonNotMember || r.Code == ReasonRenamed
}

// Reason returns why the node would not take the claim.
func (c ClaimReport) Reason() Reason {
	return Because(cmp.Or(c.BarredCode, ReasonOther), c.Barred)
}
