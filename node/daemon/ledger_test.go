package daemon

import (
	"context"
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/internal/await"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/lanes"
	"github.com/solovip/solovip/node"
)

// TestAllClaimsFencedAtOnce: when a lease ends, all claims are fenced while the disk is still busy. The ledger gets them all.
func TestAllClaimsFencedAtOnce(t *testing.T) {
	log := &await.Log{}
	d := &daemon{log: log.Logger(), opt: Options{StateDir: t.TempDir()}, events: make(chan node.Event, eventQueue), work: new(errgroup.Group), workCtx: t.Context()}
	d.lanes = lanes.New(d.workCtx, d.work)
	d.openLedger()
	busy := make(chan struct{})
	d.lanes.Run(ledgerLane, func(context.Context) { <-busy })
	for i := range arbiter.MaxClaims {
		d.writeFencing(node.WriteFencing{Record: fencing.Record{
			ID: fmt.Sprint("1-", i), Node: "n1", Claim: fmt.Sprint("VI_", i), Cause: fencing.Permission, Result: fencing.UnderWay, Began: boottime.Now(),
		}})
	}
	close(busy)
	if err := d.work.Wait(); err != nil {
		t.Fatal(err)
	}
	history, err := ledger.Read(LedgerDir(d.opt.StateDir))
	if err != nil {
		t.Fatal(err)
	}
	if got := len(history.Open()); got != arbiter.MaxClaims {
		t.Errorf("the ledger has %d of %d fencings; damaged: %v\n%.500s", got, arbiter.MaxClaims, history.Damaged, log)
	}
}
