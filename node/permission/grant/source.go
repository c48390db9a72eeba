package grant

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/status"
)

// This file defines what a source of permission, such as the witness's lease or the members' votes, has to implement. A node needs such a
// permission to hold a claim.
//
// To "take" a claim is to become its holder, and a "holding" lasts from then until the release. Each new holding gets a higher number, its
// fencing token, by which storage can reject a previous holder.
//
// For example, n2 wants a claim whose holder has died. It calls Obtain until Grant shows a permission, and then Take to get the token.
// While it holds the claim, it calls Renew before the permission expires. After it has removed the VIPs and stopped the services, it calls
// GiveBack, so that the next node need not wait for the expiry. A node may have several sources, and asks them in a fixed order, with the
// votes last.

// Source is one way for a node to get permission to hold a claim. While a [Grant] from it lasts, the source must ensure that no other
// node gets permission for the same claim. That is what prevents a split brain.
type Source interface {
	Runner
	// Begin returns the Permit through which this source handles one claim.
	Begin(claim string) Permit
	// Could forecasts whether the source would give permission if everything in o.Lost failed. It changes nothing.
	Could(now time.Time, o Outlook) Chance
	// State returns the condition of the source's external store.
	State(now time.Time) State
	// Show fills in the source's part of the status.
	Show(now time.Time, s *status.Snapshot)
}

// Runner is the work of a source that concerns no single claim.
type Runner interface {
	// Update processes the last event. The node calls it for each event that it handles, before it evaluates the claims.
	Update(now time.Time)
	// Send sends the requests that are due. It is called after the claims were evaluated.
	Send(now time.Time)
	// Due returns when Update and Send have to be called again, or the zero time if only an event can give them work.
	Due(now time.Time) time.Time
}

// State is the condition of a source's external store, such as etcd or a bucket. A source without one returns the zero State.
type State struct {
	Name   string       // as operators know it
	Member bool         // the store runs on a member of the cluster, so it is lost if that member fails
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
	// Foresee is called on a backup while another node still holds, so that a source can begin a wait early and shorten a failover. It
	// returns when to call it again, or the zero time if there is no hurry.
	Foresee(now time.Time) time.Time
	// Retry is called while nobody holds the claim and this node is waiting for a failed source. It probes the source, so that a recovery
	// is noticed soon, but takes nothing. It returns when to call it again.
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
	// Renew extends the permission. The caller passes h through all sources in turn, and each returns it, perhaps with Granted and Enough
	// filled in. That is how the lease tells the votes that they need not be asked for.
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

// Holding describes the current holding to [Holder.Renew]. The caller sets Token and Priority, and the sources set the rest.
type Holding struct {
	Token    arbiter.Token // the fencing token with which the claim is held
	Priority uint8
	Granted  arbiter.Token // the token of the witness's lease; if it is higher than Token, it replaces Token
	Enough   bool          // the lease is being renewed in time, so the members need not be asked for votes
}

// Grant is a permission. The zero Grant is none.
type Grant struct {
	Until time.Time
	By    arbiter.By
	Token arbiter.Token // if the source has chosen it
	// Lasting says that the source renews it without being asked, until it is given back.
	Lasting bool
}

// Record is what a source's store says about who holds a claim. The zero Record means that the source keeps no such record.
type Record struct {
	Lease   arbiter.Lease // the state of the lease, from which package arbiter decides whether this node may take the claim
	Free    time.Time     // when the claim becomes free if nothing changes; zero if nothing has to expire first
	Holder  string        // another node that holds the claim
	Renewed time.Time     // when it last renewed
	Source  string        // as State.Name
	Lingers bool          // the store goes on naming a holder after its holding has ended, so Holder may be out of date
}

// Unfinished says which of this node's changes a source has not recorded yet.
type Unfinished struct {
	Holding bool // the source answers, but does not show this node as the holder, as after it has lost its data
	Release bool // it has not confirmed the release, and that is worth waiting for
	Stop    bool // a node that is shutting down has to wait for the source, or its successor would be delayed
}
