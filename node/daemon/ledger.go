package daemon

import (
	"context"
	"path/filepath"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
)

// ledgerLane is the lane in which fencings are written, one after the other and beside the loop: a disk that hangs
// must not keep the node from releasing a claim.
const ledgerLane = "ledger"

// ledgerRetry is the pause before the next attempt to write the ledger.
const ledgerRetry = 10 * time.Second

// mostFencings is how many records may wait for the disk: all claims can be fenced at once, and each fencing has several.
const mostFencings = 8 * arbiter.MaxClaims

// LedgerDir returns the directory in which a daemon with this state directory keeps its fencings.
func LedgerDir(stateDir string) string { return filepath.Join(stateDir, "ledger") }

// openLedger reads the ledger and returns the fencings that are still open. It logs and skips what cannot be read:
// a node has to start from any disk.
func (d *daemon) openLedger() []fencing.Record {
	boot, err := boottime.ID()
	if err != nil {
		d.log.Error("the boot ID cannot be read: fencings of earlier starts count as from another boot", "err", err)
	}
	d.boot = boot
	dir := LedgerDir(d.opt.StateDir)
	history, err := within(diskAnswers, func() (*ledger.History, error) { return ledger.Read(dir) })
	if err != nil {
		d.log.Error("the ledger of fencings cannot be read: whether this node was fenced is not known", "err", err)
		history = &ledger.History{}
	}
	for _, damage := range history.Damaged {
		d.log.Warn("the ledger of fencings has a damaged line", "at", damage.String())
	}
	for _, line := range history.Refused {
		d.log.Warn(unreadFormat, "err", line)
	}
	d.ledger = ledger.New(ledger.Config{Dir: dir}, history)
	open := history.Open()
	var records []fencing.Record
	for _, claim := range sortedKeys(open) {
		r := open[claim]
		if r.Boot == d.boot && d.boot != "" {
			r.Began = boottime.At(time.Duration(r.BootMS) * time.Millisecond)
		}
		records = append(records, r)
	}
	return records
}

// writeFencing appends a record to the ledger, beside the loop.
func (d *daemon) writeFencing(a node.WriteFencing) {
	r := a.Record
	if r.Boot == "" { // it began in this run
		r.Time, r.Boot, r.BootMS = boottime.Wall(r.Began), d.boot, r.Began.UnixMilli()
	}
	if d.fencings.size() >= mostFencings {
		d.log.Error("a fencing is missing in the ledger: the disk is too slow", "claim", r.Claim, "cause", r.Cause, "why", r.Why, "result", r.Result)
		return
	}
	d.fencings.add(r, func() bool {
		return d.lanes.Run(ledgerLane, func(context.Context) { d.ledgerWritten(d.ledger.Append(d.fencings.take()...)) })
	})
}

// ledgerWritten tells the node the result of a write, and after a failure retries later.
func (d *daemon) ledgerWritten(err error) {
	d.post(node.FencingWritten{Err: err})
	if err == nil || !d.unwritten.CompareAndSwap(false, true) {
		return
	}
	d.log.Error("the ledger of fencings cannot be written; retrying", "err", err)
	d.work.Go(func() error {
		for pause(d.workCtx, ledgerRetry) {
			if err := d.ledger.Retry(); err == nil {
				d.unwritten.Store(false)
				d.log.Info("the ledger of fencings can be written again")
				d.post(node.FencingWritten{})
				break
			}
		}
		return nil
	})
}

// fence makes the node release a claim by force and stay out of it.
func (d *daemon) fence(ctx context.Context, claim string) (string, error) {
	return d.command(ctx, func(id uint64) node.Event { return node.FenceNow{ID: id, Claim: claim} })
}

// clearFence lets the node take part in a claim again, or in all of them.
func (d *daemon) clearFence(ctx context.Context, claim string) (string, error) {
	return d.command(ctx, func(id uint64) node.Event { return node.ClearFence{ID: id, Claim: claim} })
}
