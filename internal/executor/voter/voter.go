// Package voter is the part of a mesh witness that votes. The witness's daemon and both simulators run it.
package voter

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/permission"
)

// Host carries out what a Voter decides.
type Host interface {
	Ask(r arbiter.Request)
	Answer(a arbiter.Answer)
	Keep(changes ...node.Action) error // returns when they are on disk
	Tell(t permission.Tell)
}

// Voter gives promises, votes on the list of members, and holds nothing. Pass the waiting events to its Keeper, and then call Finish.
type Voter struct {
	*permission.Keeper
	host   Host
	self   arbiter.Report
	stored []result                // the Keeper has not been told of these writes yet
	tokens []permission.StoreToken // that wait for the next write
	next   *arbiter.Members        // the mesh has not been told of this list yet
}

// result is the result of a write to the disk.
type result struct {
	write permission.Action
	err   error
}

// New returns a Voter that has not been started.
func New(set permission.Settings, r node.Restored, host Host) (v *Voter, err error) {
	set.Witness, set.Mode = true, set.Members.Mode
	v = &Voter{host: host, self: arbiter.Report{Node: set.Name, Incarnation: r.Incarnation, Mode: set.Mode, Witness: true}}
	v.Keeper, err = permission.New(set, permission.Restored{
		Enrolled: r.Enrolled, Tokens: r.Tokens, Incarnation: r.Incarnation, Before: r.Before, Lost: r.Lost, Bind: r.Bind, Runs: r.Runs,
	}, v.do)
	return v, err
}

// Report stores the tokens that were heard of, and returns the next report.
func (v *Voter) Report(now time.Time) arbiter.Report {
	v.Remember()
	v.storeTokens()
	members, digest := v.Members()
	v.self.Seq++
	v.self.Epoch, v.self.Members, v.self.Founding, v.self.Runs = members.Epoch, digest, v.Founding(), v.Runs.List()
	v.self.Parting = v.Parting(now)
	return v.self
}

// storeTokens stores the waiting tokens in one write, because each write has all tokens. The Keeper holds their votes back until Stored.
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

// Finish completes the handling of events. It returns the list of members that the mesh has to switch to; nil: the list is the same.
func (v *Voter) Finish(now time.Time) (next *arbiter.Members) {
	v.Settle(now)
	for len(v.tokens)+len(v.stored) > 0 {
		v.storeTokens()
		v.tellStored(now)
	}
	next, v.next = v.next, nil
	return next
}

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
