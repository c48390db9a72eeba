package records

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
)

// This file reads the ledger at the start, and appends this node's fencings to it.

// ledgerLane is the work queue in which the ledger is written. The writes run outside the loop, because a disk that hangs must not keep the
// node from releasing a claim.
const ledgerLane = "ledger"

// ledgerRetry is the pause before the next attempt to write the ledger.
const ledgerRetry = 10 * time.Second

// mostFencings is how many records may wait for the disk. All claims can be fenced at once, and each fencing writes several records.
const mostFencings = 8 * arbiter.MaxClaims

// LedgerDir returns the directory in which a daemon with this state directory keeps its fencings.
func LedgerDir(stateDir string) string { return filepath.Join(stateDir, "ledger") }

// openLedger reads the ledger, and returns the fencings that have not been cleared. It logs and skips whatever it cannot read, because a
// node has to be able to start whatever the state of its disk.
func (rec *Records) openLedger() []fencing.Record {
	boot, err := boottime.ID()
	if err != nil {
		rec.bg.Log.Error("the kernel's boot ID cannot be read, so all earlier entries of the fencing history are treated as if "+
			"the host had rebooted since", "err", err)
	}
	rec.boot = boot
	dir := LedgerDir(rec.dir)
	history, err := background.Within(background.DiskAnswers, func() (*ledger.History, error) { return ledger.Read(dir) })
	if err != nil {
		rec.bg.Log.Error("the fencing history cannot be read, so solovip cannot tell whether this node was fenced before this "+
			"start", "err", err)
		history = &ledger.History{}
	}
	for _, damage := range history.Damaged {
		rec.bg.Log.Warn("the fencing history has a damaged line", "at", damage.String())
	}
	for _, line := range history.Refused {
		member.LogUnread(rec.bg.Log, errors.New(line))
	}
	rec.ledger = ledger.New(ledger.Config{Dir: dir}, history)
	open := history.Open()
	var records []fencing.Record
	for _, claim := range slices.Sorted(maps.Keys(open)) {
		r := open[claim]
		// A time on the boot clock is only meaningful during the same boot.
		if r.Boot == rec.boot && rec.boot != "" {
			r.Began = boottime.At(time.Duration(r.BootMS) * time.Millisecond)
		}
		records = append(records, r)
	}
	return records
}

// WriteFencing appends a record to the ledger in the background.
func (rec *Records) WriteFencing(a node.WriteFencing) {
	r := a.Record
	if r.Boot == "" { // the fencing began in this run, so its times are not filled in yet
		r.Time, r.Boot, r.BootMS = boottime.Wall(r.Began), rec.boot, r.Began.UnixMilli()
	}
	rec.shareFencing(r)
	if rec.fencings.Size() >= mostFencings {
		rec.bg.Log.Error("a record could not be written to the fencing history: the disk is too slow", "claim", r.Claim, "cause",
			r.Cause, "why", r.Why, "result", r.Result)
		return
	}
	rec.fencings.Add(r, func() bool {
		return rec.bg.Lanes.Run(ledgerLane, func(context.Context) { rec.ledgerWritten(rec.ledger.Append(rec.fencings.Take()...)) })
	})
}

// ledgerWritten tells the node the result of a write. After a failure it starts a goroutine that retries until the write succeeds, unless
// one is already running.
func (rec *Records) ledgerWritten(err error) {
	rec.tellLedger(err)
	if err == nil || !rec.unwritten.CompareAndSwap(false, true) {
		return
	}
	rec.bg.Log.Error("the fencing history cannot be written; retrying", "err", err)
	rec.bg.Go(func() {
		for wait.Pause(rec.bg.Ctx, ledgerRetry) {
			if err := rec.ledger.Retry(); err == nil {
				rec.unwritten.Store(false)
				rec.bg.Log.Info("the fencing history can be written again")
				rec.tellLedger(nil)
				break
			}
		}
	})
}
