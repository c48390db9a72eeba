package status

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
)

// Event is one thing that has happened in the cluster, as one node saw it. It is a stable contract like Snapshot.
type Event struct {
	Time   time.Time     `json:"time"` // by the wall clock
	What   What          `json:"event"`
	Claim  string        `json:"claim,omitempty"`
	Member string        `json:"member,omitempty"` // the new holder, or the member that the event is about
	Former string        `json:"former,omitempty"` // the holder before
	Token  arbiter.Token `json:"token,omitempty"`
	GapMS  int64         `json:"gap_ms"` // how long nobody held the claim; -1: not known, or the event is about something else
	// AtLeast says that GapMS is only a lower bound. Either this node did not run all the time, or the former holder's daemon died, and the
	// gap counts only from when its next run released the claim.
	AtLeast bool `json:"gap_at_least,omitempty"`
	// Unsure says that a holder which this node did not hear may have served for a part of the time, or all of it.
	Unsure bool `json:"unsure,omitempty"`
	// InOrder says that the holder before has let go by itself, and had not failed.
	InOrder bool   `json:"in_order,omitempty"`
	Why     string `json:"why,omitempty"`

	// Only the merged history of the cluster has the next fields.

	By   string      `json:"by,omitempty"`   // the member that has recorded the event
	Kind health.Kind `json:"kind,omitempty"` // of a problem
	More int         `json:"more,omitempty"` // how many further claims the event is about
	// OutageMS is how long the service was known to be down until this event. AtLeast and Unsure are then about this time.
	OutageMS int64 `json:"outage_ms,omitempty"`

	// At is the time on the boot clock. The daemon derives Time from it.
	At time.Time `json:"-"`
	// Lost says that the holder before has not let go by itself, but failed; with Nobody, that this is noticed only now that it is over.
	// It is for the log.
	Lost bool `json:"-"`
}

// What says what has happened.
type What string

// The events.
const (
	Holds         What = "holds"           // Member has taken Claim
	Nobody        What = "nobody"          // nobody holds Claim, and nobody has taken it for as long as a take-over needs
	Corrected     What = "corrected"       // the last Nobody was wrong: Member held Claim, and this node did not hear it
	ServiceFailed What = "service failed"  // a guarded service of Claim has ended or is not healthy on Member, or does not start there
	ServiceRuns   What = "service runs"    // all of them run on Member; GapMS is for how long they did not
	TwoHolders    What = "two holders"     // Member and Former hold Claim at the same time
	OneHolder     What = "one holder"      // Member alone holds Claim again
	Started       What = "started"         // solovip has started on Member
	Stopping      What = "stopping"        // solovip stops on Member in order
	StandbyOn     What = "standby on"      // an operator has put Member into standby
	StandbyOff    What = "standby off"     // and has ended that
	NotHeard      What = "lost"            // Member was not heard any more
	HeardAgain    What = "heard"           // Member is heard again
	MembersNew    What = "members"         // the list of members has changed
	NoReload      What = "reload refused"  // Member goes on with its former configuration
	Removed       What = "removed"         // a reload has removed Claim on Member, which does not hold or watch it any more
	WitnessQuiet  What = "witness silent"  // the etcd witness does not answer Member
	WitnessBack   What = "witness answers" // it answers again
	BucketOut     What = "bucket out"      // the bucket has no vote for Member
	BucketBack    What = "bucket votes"    // it has one again
	WasFenced     What = "fenced"          // Member had to let go of Claim by force; from the ledger
	WasCleared    What = "cleared"         // it takes part again
	WasShot       What = "switched off"    // Member was to be switched off by a fence agent
	TookOnWord    What = "taken on word"   // an operator had Member take Claim without permission; from the ledger
)

// The events that only the merged history of the cluster has.
const (
	Released     What = "released"      // Member has let go of Claim, and no node took it at once
	Fails        What = "fails"         // Member holds Claim, and a check or a guard says that it does not serve
	Serves       What = "serves"        // Member serves Claim after an outage
	ProblemBegan What = "problem"       // a problem on Member has begun
	ProblemEnded What = "problem ended" // it is over
	Command      What = "command"       // Member has accepted an operator's command
	Reloaded     What = "reloaded"      // Member has applied its configuration anew
	ClockSet     What = "clock set"     // the wall clock of Member has jumped
)

// Named replaces "this node" in a node's own words by its name, for readers on other nodes.
func Named(words, node string) string { return quote.Named(words, node) }

// NoContact is the reason of a [NotHeard] about a member that this node has not heard since its start. It is a code: stored
// histories have it, so it cannot be reworded.
const NoContact = "no contact yet"
