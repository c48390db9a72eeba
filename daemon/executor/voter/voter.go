package voter

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// Host carries out what a Voter decides: it sends messages over the mesh, writes to the witness's disk, and logs.
type Host interface {
	Ask(r arbiter.Request)
	Answer(a arbiter.Answer)
	Keep(changes ...node.Action) error // stores the changes, and returns only when they are on disk
	Tell(t permission.Tell)
}

// Voter is a member that votes, but never holds a claim. Pass all events that are waiting to its Keeper, and then call Finish.
//
// A vote may leave only when its fencing token is on disk. The Voter collects those writes until Finish, so that the votes for many claims
// need only one write.
type Voter struct {
	*permission.Keeper
	host   Host
	self   arbiter.Report          // this member's last report
	stored []result                // finished writes of which the Keeper has not been told yet
	tokens []permission.StoreToken // tokens that are waiting for the next write
	next   *arbiter.Members        // a new list of members that Finish has not returned yet
}

// result is the result of a write to the disk.
type result struct {
	write permission.Action
	err   error
}

// New returns a Voter with the state r from the witness's disk. It gives no vote until its Keeper has been started.
func New(set permission.Settings, r node.Restored, host Host) (v *Voter, err error) {
	set.Witness, set.Mode = true, set.Members.Mode
	v = &Voter{host: host, self: arbiter.Report{Node: set.Name, Incarnation: r.Incarnation, Mode: set.Mode, Witness: true}}
	v.Keeper, err = permission.New(set, permission.Restored{
		Enrolled: r.Enrolled, Tokens: r.Tokens, Incarnation: r.Incarnation, Before: r.Before, Lost: r.Lost, Bind: r.Bind, Runs: r.Runs,
	}, v.do)
	return v, err
}

// Report returns the witness's next report for the mesh. It first stores the tokens that the witness has learned of, so that a node which
// was away can still learn them here after the witness has restarted.
func (v *Voter) Report(now time.Time) arbiter.Report {
	v.Remember()
	v.storeTokens()
	members, digest := v.Members()
	v.self.Seq++
	v.self.Epoch, v.self.Members, v.self.Founding, v.self.Runs = members.Epoch, digest, v.Founding(), v.Runs.List()
	v.self.Parting = v.Parting(now)
	return v.self
}

// storeTokens stores all waiting tokens in a single write. Each write replaces the whole file, so one write for each token would be slow.
// The Keeper sends the votes only when tellStored has given it the result.
func (v *Voter) storeTokens() {
	tokens := v.tokens
	v.tokens = nil
	if len(tokens) == 0 {
		return
	}
	var changes []node.Action
	for _, t := range tokens {
		changes = append(changes, node.StoreToken(t))
	}
	err := v.host.Keep(changes...)
	for _, t := range tokens {
		v.stored = append(v.stored, result{t, err})
	}
}

// Finish makes the writes that the last events have asked for, and sends the answers that were waiting for them. It returns the list of
// members to which the mesh has to switch, or nil if the list has not changed.
func (v *Voter) Finish(now time.Time) (next *arbiter.Members) {
	v.Settle(now)
	for len(v.tokens)+len(v.stored) > 0 { // the result of one write may make the Keeper ask for another
		v.storeTokens()
		v.tellStored(now)
	}
	next, v.next = v.next, nil
	return next
}

// tellStored gives the Keeper the results of the finished writes.
func (v *Voter) tellStored(now time.Time) {
	for ; len(v.stored) > 0; v.stored = v.stored[1:] {
		switch a, err := v.stored[0].write, v.stored[0].err; a := a.(type) {
		case permission.StoreToken:
			v.Stored(now, a, err)
		case permission.StoreMembers:
			v.MembersStored(now, a.Enrolled, err)
		case permission.StoreRuns:
			v.Runs.Stored(now, a.Kept, err)
		default: // nothing else is written
		}
	}
}

// do carries out an action of the Keeper. The Keeper calls it from within its own methods, so do must not call the Keeper back. It queues
// the result of each write instead.
func (v *Voter) do(a permission.Action) {
	switch a := a.(type) {
	case permission.Ask:
		a.Request.From = v.self.Node
		v.host.Ask(a.Request)
	case permission.Reply:
		v.host.Answer(a.Answer)
	case permission.StoreToken:
		v.tokens = append(v.tokens, a)
	case permission.StoreMembers:
		v.stored = append(v.stored, result{a, v.host.Keep(node.StoreMembers(a))})
	case permission.StoreRuns:
		v.stored = append(v.stored, result{a, v.host.Keep(node.StoreRuns(a))})
	case permission.UseMembers:
		v.next = &a.Members
	case permission.Tell:
		v.host.Tell(a)
	case permission.AskWitness, permission.AskBucket, permission.StoreLeft, permission.StoreWitness: // only nodes use them
	}
}
