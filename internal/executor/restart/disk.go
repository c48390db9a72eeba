package restart

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/succession"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/permission"
)

// Disk is what a member stores to survive a power cut. It is a part of the file node.json.
type Disk struct {
	Incarnation uint64                   `json:"incarnation"`
	Tokens      map[string]arbiter.Token `json:"tokens"`
	// Bound is how long a promise may bind the next start.
	permission.Bound
	// Enrolled is the list of the cluster's members, as far as it has been agreed on.
	Enrolled permission.Enrolled `json:"members"`
	// Left is set if the node stopped while the witness was silent, and so left a promise behind.
	Left bool `json:"left,omitempty"`
	// Owed are the nodes that may rely on that promise.
	Owed []permission.Debt `json:"owed,omitempty"`
	// Parting, with Left, says that the node has left only this vote.
	Parting arbiter.PartingVote `json:"parting,omitzero"`
	// Witness is the id of the last etcd cluster that was the witness.
	Witness uint64 `json:"witness,omitempty"`
	// Beat is approximately how many renewals by this node that etcd cluster has seen.
	Beat uint64 `json:"beat,omitempty"`
	// Standby is set while an operator has the node in standby.
	Standby bool `json:"standby,omitempty"`
	// CommonChecks has the checks with a positive weight that have passed on two nodes at once.
	CommonChecks []string `json:"common_checks,omitempty"`
	// Runs says who last ran the guarded services.
	Runs succession.Kept `json:"runs,omitzero"`
}

// startsApart is the least difference between the incarnations of two starts. It is larger than the number of
// requests in one run.
const startsApart = 1 << 32

// Start begins a new run at this time of the wall clock, in nanoseconds. It returns the previous incarnation; 0: the disk is new.
func (d *Disk) Start(wall uint64) (before uint64) {
	before = d.Incarnation
	d.Begin(before == 0)
	if d.Tokens == nil {
		d.Tokens = map[string]arbiter.Token{}
	}
	// The wall clock may have been set back since the last start, but the incarnation must grow, and so must the
	// numbers that count up from it while the daemon runs.
	d.Incarnation = max(before+startsApart, wall)
	return before
}

// Restored returns what the disk tells a node at its start. before is the result of Start.
func (d *Disk) Restored(before uint64) node.Restored {
	return node.Restored{
		Incarnation: d.Incarnation, Before: before, Lost: d.Lost, Beat: d.Beat, Enrolled: d.Enrolled, Tokens: maps.Clone(d.Tokens),
		Bind: d.Next(), Left: d.Left, Owed: slices.Clone(d.Owed), Parting: d.Parting, Trusted: d.Witness, Standby: d.Standby, Runs: d.Runs,
		CommonChecks: slices.Clone(d.CommonChecks),
	}
}

// Keep makes the change that an action of the node asks for. A stored token never falls.
func (d *Disk) Keep(a node.Action) {
	switch a := a.(type) {
	case node.StoreToken:
		d.Tokens[a.Claim] = max(d.Tokens[a.Claim], a.Token)
		d.Promise(a.Bind)
	case node.StoreMembers:
		d.Enrolled = a.Enrolled
	case node.StoreRuns:
		d.Runs = a.Kept
	case node.StoreLeft:
		d.Left, d.Owed, d.Parting = a.Left, a.Owed, a.Parting
	case node.StoreChecks:
		d.CommonChecks = a.Common
	case node.StoreStandby:
		d.Standby = a.On
	case node.StoreWitness:
		d.Witness, d.Beat = a.Cluster, a.Beat
	default: // nothing is stored here
	}
}
