package restart

import (
	"maps"
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// This file has the state that a member of a cluster, which is a node or a witness, keeps on disk. Much of that state is about votes. A
// vote is a member's commitment to let one particular node hold a claim for some time, and a restart must not make the member forget it.

// Disk is the state that a member has to remember even after a power failure. It is a part of the file node.json.
type Disk struct {
	Incarnation uint64                   `json:"incarnation"` // the number of the latest run
	Tokens      map[string]arbiter.Token `json:"tokens"`      // the highest fencing token of each claim
	// Bound is how long this member's votes may still bind it after a restart (S7).
	permission.Bound
	// Enrolled is the list of the cluster's members, as far as it has been agreed on.
	Enrolled permission.Enrolled `json:"members"`
	// Left is set if the node gave a vote as it shut down, so that the holder could keep its claims while this node is away. The next run
	// takes no claim until that vote has ended (S12).
	Left bool `json:"left,omitempty"`
	// Owed lists the nodes that may be relying on that vote.
	Owed []permission.Debt `json:"owed,omitempty"`
	// Parting is set together with Left if that vote has a time limit (a "parting vote", S35). Otherwise the vote stays valid while this
	// node is off (a "lasting vote").
	Parting arbiter.PartingVote `json:"parting,omitzero"`
	// Witness is the ID of the etcd cluster that this node last accepted as its witness (S9).
	Witness uint64 `json:"witness,omitempty"`
	// Beat is roughly how many of this node's renewals that etcd cluster has seen. A much higher count there shows that this disk was
	// restored from a backup.
	Beat uint64 `json:"beat,omitempty"`
	// Standby is set while an operator has the node in standby.
	Standby bool `json:"standby,omitempty"`
	// CommonChecks has the checks with a positive weight that have passed on two nodes at once. Some such checks fail on every backup by
	// design, like "is this the primary?". The listed ones are known not to, so their failure is reported as a problem.
	CommonChecks []string `json:"common_checks,omitempty"`
	// Runs records which node last ran the guarded services of each claim (S26).
	Runs succession.Kept `json:"runs,omitzero"`
}

// startsApart is the least difference between the incarnations of two runs. A run numbers its requests upwards from its incarnation, so the
// gap has to be larger than the number of requests in one run. A late request of an earlier run then always has the lower number.
const startsApart = 1 << 32

// Start gives a new run its incarnation. wall is the current time of the wall clock, in nanoseconds. Start returns the previous
// incarnation, or 0 if the disk is new.
func (d *Disk) Start(wall uint64) (before uint64) {
	before = d.Incarnation
	d.Begin(before == 0)
	if d.Tokens == nil {
		d.Tokens = map[string]arbiter.Token{}
	}
	// The incarnation has to grow with each run. The wall clock ensures that if the disk was lost, and the previous incarnation does if the
	// clock was set back.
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

// Keep applies an action of the node that stores something, and ignores all others. It changes only d, which the caller then has to write
// to the file. A stored token never becomes lower.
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
