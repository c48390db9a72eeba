package grant

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/status"
)

// This file defines what a source of permission, such as the witness's lease or the members' votes, has to implement. A claim is a resource
// group: VIPs and services that move together. To "take" a claim is to become its holder. Each new holding gets a higher number, its
// fencing token, by which storage can reject a previous holder. The mesh is the network over which the members exchange reports, and a step
// is the handling of one event by the node.

// Source is one way for a node to get permission to hold a claim. While a [Grant] from it lasts, the source must ensure that no other
// node gets permission for the same claim. That is what prevents a split brain.
type Source interface {
	Runner
	// Begin returns the Permit through which this source handles one claim.
	Begin(claim string) Permit
	// Could says whether the source would give permission after a loss. It changes nothing.
	Could(now time.Time, o Outlook) Chance
	// State returns the condition of the source's external store.
	State(now time.Time) State
	// Show fills in the source's part of the status.
	Show(now time.Time, s *status.Snapshot)
}

// Runner is the work of a source that concerns no single claim.
type Runner interface {
	// Update processes the last event. It is called in each step, before the claims are evaluated.
	Update(now time.Time)
	// Send sends the requests that are due. It is called after the claims were evaluated.
	Send(now time.Time)
	// Due returns when Update and Send have to be called again, or the zero time if only an event can give them work.
	Due(now time.Time) time.Time
}

// State is the condition of a source's external store, such as etcd or a bucket. A source without one returns the zero State.
type State struct {
	Name   string       // as operators know it
	Member bool         // it runs on a member of the mesh, and is lost with it
	Store  uint64       // identifies the store, so that nodes can tell whether they use the same one
	Out    bool         // it has failed
	Event  status.Event // what the history notes when Out changes; zero if nothing is known yet
}

// Permit is what a source does for one claim: getting permission, keeping it, and reporting on it.
type Permit interface {
	Taker
	Holder
	Reporter
}

// Taker gets the permission for a claim that is not held.
type Taker interface {
	// Foresee prepares a take while another node still holds. It returns when to call it again; zero if there is no hurry.
	Foresee(now time.Time) time.Time
	// Retry finds out soon when a source that has failed works again. It takes nothing, and returns when to call it again.
	Retry(now time.Time) time.Time
	// Obtain asks for permission. It returns true if no further source should be asked for now.
	Obtain(now time.Time, w Wish) (enough bool)
	// Take returns the fencing token for a new holding by this source. next is higher than every token that this node knows. If granted
	// is false, the caller asks the next source. If granted is true and the token is 0, the caller has to try again later.
	Take(now time.Time, w Wish, next arbiter.Token) (token arbiter.Token, granted bool)
	// Drop cancels what Obtain has begun.
	Drop()
}

// Holder keeps the permission for a claim that is held.
type Holder interface {
	// Renew extends the permission. Each source gets the result of the one before.
	Renew(now time.Time, h Holding) Holding
	// RenewAt returns when Renew is due for a permission that lasts until then; zero if this source does not care.
	RenewAt(now, until time.Time) time.Time
	// GiveBack ends the permission in favour of the named node, or of any node if to is empty.
	GiveBack(now time.Time, to string)
	// Unfinished reports which of this node's changes the source has not confirmed yet.
	Unfinished(now time.Time) Unfinished
}

// Reporter says what a source knows of a claim. Its methods change nothing.
type Reporter interface {
	// Grant returns this node's permission. It may have expired.
	Grant(now time.Time) Grant
	// Record returns what the source shows of the claim's holder.
	Record(now time.Time) Record
	// Doubtful reports whether a take that was sent may still take effect.
	Doubtful() bool
	// Evidence describes what the source knows, for the status and the fencing history. by is the kind of permission in use.
	Evidence(now time.Time, by arbiter.By) []fencing.Evidence
}

// Wish describes a node's request for a claim that it does not hold. Sources use it to let the best candidate go first.
type Wish struct {
	Priority uint8
	Before   int  // how many better-ranked nodes also want the claim, and go first
	Offered  bool // the last holder has released it in favour of this node, so nobody else asks
	Stopping bool // another node is still stopping the claim's guarded services
}

// Holding is a claim whose permission is being renewed.
type Holding struct {
	Token    arbiter.Token // with which it is held
	Priority uint8
	Granted  arbiter.Token // a source has granted it with this token, which may be higher
	Enough   bool          // a source renews it, so no votes are needed
}

// Grant is a permission. The zero Grant is none.
type Grant struct {
	Until time.Time
	By    arbiter.By
	Token arbiter.Token // if the source has chosen it
	// Lasting says that the source renews it without being asked, until it is given back.
	Lasting bool
}

// Record is what a source shows of a claim's holder. The zero Record is nothing.
type Record struct {
	Lease   arbiter.Lease // for the decision
	Free    time.Time     // when the claim becomes free if nothing changes; zero if nothing has to expire first
	Holder  string        // another node that holds the claim
	Renewed time.Time     // when it last renewed
	Source  string        // as State.Name
	Lingers bool          // the record stays when the holding has ended
}

// Unfinished says which of this node's changes a source has not recorded yet.
type Unfinished struct {
	Holding bool // the source answers, but does not show this node as the holder
	Release bool // it has not confirmed the release, and that is worth waiting for
	Stop    bool // a node that is shutting down has to wait before it exits
}
