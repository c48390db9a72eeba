package permission

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// Action is something that a Keeper wants done. Actions have to be carried out in the order in which they were emitted.
//
//sumtype:decl
type Action interface{ action() }

type (
	// Ask sends a request to a member, by every path.
	Ask struct{ Request arbiter.Request }
	// Reply answers a member's request.
	Reply struct{ Answer arbiter.Answer }
	// AskWitness sends an operation to the witness. Keeper.WitnessDone has to be called with the result.
	AskWitness struct{ Operation witness.Operation }
	// StoreToken writes the claim's token to disk, unless a higher one is there already. Bind is how long a
	// promise of this run may bind the next one. Claim.Stored has to be called with the result.
	StoreToken struct {
		Claim string
		Token arbiter.Token
		Bind  time.Duration
	}
	// StoreLeft writes to disk whether this node stopped while the witness was silent, and which nodes may rely
	// on its absence. Keeper.LeftStored has to be called with the result.
	StoreLeft struct {
		Left bool
		Owed []Debt
		// Parting says that it has left only this vote; zero: the promise is open-ended.
		Parting arbiter.PartingVote
	}
	// StoreWitness writes to disk which etcd cluster is the witness, and roughly how many renewals of this node
	// it has seen.
	StoreWitness struct{ Cluster, Beat uint64 }
	// StoreMembers writes the list of members to disk. Keeper.MembersStored has to be called with the result.
	StoreMembers struct{ Enrolled Enrolled }
	// UseMembers says that this node uses another list of members from now on.
	UseMembers struct{ Members arbiter.Members }
	// Tell is a message for the operator.
	Tell struct {
		Warning bool
		Claim   string // may be empty
		Text    string // constant
		Why     string // the details
	}
)

func (Ask) action()          {}
func (Reply) action()        {}
func (AskWitness) action()   {}
func (StoreToken) action()   {}
func (StoreLeft) action()    {}
func (StoreWitness) action() {}
func (StoreMembers) action() {}
func (UseMembers) action()   {}
func (Tell) action()         {}
