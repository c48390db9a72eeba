package records

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/state/history"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/status"
)

// Records gives the daemon access to a node's state directory. Only the daemon's loop may use it.
type Records struct {
	Store  *member.Store
	Shared *eventlog.Log           // the history of the whole cluster; nil before Restore
	Moves  map[string]status.Moves // statistics of the moves of each claim, for the status

	bg        *background.Group
	dir       string
	tokens    background.Batch[permission.StoreToken] // waiting to be written to Store
	ledger    *ledger.Ledger
	fencings  background.Batch[fencing.Record] // waiting to be written to ledger
	boot      string                           // the host's boot ID
	unwritten atomic.Bool                      // the ledger cannot be written; a retry is scheduled
	full      atomic.Bool                      // the disk has no free block
	history   *history.Store
	forgetful atomic.Bool // the history cannot be written

	// sharedFencings has, by claim and target, the ID and the state of the last fencing that was added to Shared.
	sharedFencings map[[2]string]string
}

// New returns a Records that has opened nothing yet.
func New(bg *background.Group, stateDir string) *Records {
	return &Records{bg: bg, dir: stateDir, Moves: map[string]status.Moves{}, sharedFencings: map[[2]string]string{}}
}

// Restore opens the ledger and the history, and returns the stored state with which the node starts. The field Store has to be set first.
func (rec *Records) Restore(self string) node.Restored {
	rec.Shared = eventlog.New(self, rec.dir, rec.bg.Log)
	restored := rec.Store.Restored()
	restored.Fenced, restored.Holders = rec.openLedger(), rec.openHistory()
	return restored
}

// Close writes the entries that are still waiting, and closes the files.
func (rec *Records) Close() {
	if rec.ledger != nil {
		if err := rec.ledger.Close(); err != nil {
			rec.bg.Log.Error("closing the fencing history failed", "err", err)
		}
	}
	if rec.history != nil {
		rec.historyWritten(rec.history.Close())
		rec.Shared.Flush()
	}
}

// storeLane is the work queue in which Store is written.
const storeLane = "store"

// StoreToken stores a fencing token in the background. All tokens that are waiting when the write begins are stored together.
func (rec *Records) StoreToken(a node.StoreToken) {
	rec.tokens.Add(permission.StoreToken(a), func() bool { return rec.bg.Lanes.Run(storeLane, func(context.Context) { rec.keepTokens() }) })
}

// Keep carries out, in the background, the node's other actions that store something.
func (rec *Records) Keep(a node.Action) {
	rec.bg.Lanes.Run(storeLane, func(context.Context) { rec.keep(a) })
}

// keep applies an action to the store. If the node waits for the result, keep posts it. Otherwise it only logs a failure.
func (rec *Records) keep(a node.Action) {
	err, forgets := rec.Store.Change(func(s *member.Stored) { s.Keep(a) }), ""
	switch a := a.(type) { //nolint:gochecksumtype // only what has to be stored
	case node.StoreMembers:
		rec.bg.Post(node.MembersStored{Enrolled: a.Enrolled, Err: err})
	case node.StoreRuns:
		rec.bg.Post(node.RunsStored{Kept: a.Kept, Err: err})
	case node.StoreLeft:
		rec.bg.Post(node.LeftStored{Err: err})
	case node.StoreChecks:
		forgets = "which checks pass on all nodes"
	case node.StoreStandby:
		forgets = "the standby mode"
	case node.StoreWitness:
		forgets = "which etcd cluster is the witness"
	}
	if err != nil && forgets != "" {
		rec.bg.Log.Error("a setting cannot be stored and will be forgotten at the next start", "what", forgets, "err", err)
	}
}

// keepTokens stores the waiting tokens.
func (rec *Records) keepTokens() {
	all := rec.tokens.Take()
	err := rec.Store.SetToken(all...)
	var results node.TokensStored
	for _, a := range all {
		results = append(results, node.TokenStored{Claim: a.Claim, Token: a.Token, Bind: a.Bind, Err: err})
	}
	rec.bg.Post(results)
}

// Watch checks regularly whether the files that are needed to take a claim can be written, and tells the node. Those files are the store of
// the tokens, and the run state.
func (rec *Records) Watch(mode arbiter.Mode, runDir string) {
	try := func() error {
		defer rec.noteRoom()
		return cmp.Or(rec.Store.Try(), runstate.KeepRoom(runDir))
	}
	// Mode vrrp takes claims without a token, so a failure of the state directory is not reported to the node.
	if mode == arbiter.ModeVRRP {
		try = func() error { return runstate.KeepRoom(runDir) }
		rec.bg.Go(func() { member.WatchDisk(rec.bg.Ctx, rec.Store.Try, func(error) {}) })
	}
	rec.bg.Go(func() {
		member.WatchDisk(rec.bg.Ctx, try, func(err error) { rec.bg.Post(node.StoreTried{Err: err}) })
	})
}
