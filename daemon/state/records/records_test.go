package records

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/eventlog"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/state/runstate"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/fencing/ledger"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/status"
)

// newRecords returns the Records of a new state directory. Their work ends with ctx.
func newRecords(ctx context.Context, t *testing.T) (*Records, *await.Log) {
	t.Helper()
	log := &await.Log{}
	d := New(background.New(ctx, log.Logger(), nil), t.TempDir())
	d.Shared = eventlog.New("lb01", d.dir, d.bg.Log)
	d.Store = member.OpenStore(d.dir, member.Owner{}, log.Logger())
	return d, log
}

// A node that takes a thousand claims at once gets a result for each token.
func TestManyTokensAtOnce(t *testing.T) {
	const claims = 1000
	d, _ := newRecords(t.Context(), t)
	for i := range claims {
		d.StoreToken(node.StoreToken{Claim: fmt.Sprint(i), Token: 7})
	}
	for answers := 0; answers < claims; {
		all, is := (<-d.bg.Events).(node.TokensStored)
		if !is {
			t.Fatal("another event")
		}
		for _, stored := range all {
			answers++
			if stored.Err != nil || d.Store.Restored().Tokens[stored.Claim] != 7 {
				t.Fatalf("%+v", stored)
			}
		}
	}
}

// A node that has no room for its run state could not take anything, in any mode. It notices that before it has to take,
// and notices when there is room again. From then on it keeps the room: it can take even if the directory fills up.
func TestRunDirectoryFull(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=128k"); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatal(err)
		}
		t.Skip(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	for _, mode := range []arbiter.Mode{arbiter.ModeVRRP, arbiter.ModeLease} {
		fill := filepath.Join(dir, "fill")
		if err := os.WriteFile(fill, make([]byte, 1<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		d, _ := newRecords(ctx, t)
		d.Watch(mode, dir)
		tried := (<-d.bg.Events).(node.StoreTried)
		if errors.Is(tried.Err, background.ErrNoAnswer) { // the try is slow, and its result follows
			tried = (<-d.bg.Events).(node.StoreTried)
		}
		if tried.Err == nil || !strings.Contains(tried.Err.Error(), dir) {
			t.Errorf("mode %v, a full run directory: %v", mode, tried.Err)
		}
		if err := os.Remove(fill); err != nil {
			t.Fatal(err)
		}
		// More tries may have failed before the file was removed.
		await.That(t, fmt.Sprintf("mode %v, with room again: a try that succeeds", mode), func() bool {
			return await.Seen(t, (<-d.bg.Events).(node.StoreTried).Err) == nil
		})
		cancel()
		if err := d.bg.Work.Wait(); err != nil {
			t.Error(err)
		}
		if err := os.WriteFile(fill, make([]byte, 1<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
			t.Fatal(err)
		}
		run, err := runstate.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := run.Remember(map[string]runstate.Claim{"VI_1": {Token: 7}}); err != nil {
			t.Errorf("mode %v, a take in a directory that is full again: %v", mode, err)
		}
	}
}

// TestAllClaimsFencedAtOnce: when a lease ends, all claims are fenced while the disk is still busy. The ledger gets them all.
func TestAllClaimsFencedAtOnce(t *testing.T) {
	d, log := newRecords(t.Context(), t)
	d.openLedger()
	busy := make(chan struct{})
	d.bg.Lanes.Run(ledgerLane, func(context.Context) { <-busy })
	for i := range arbiter.MaxClaims {
		d.WriteFencing(node.WriteFencing{Record: fencing.Record{
			ID: fmt.Sprint("1-", i), Node: "n1", Claim: fmt.Sprint("VI_", i), Cause: fencing.Permission, Result: fencing.UnderWay, Began: boottime.Now(),
		}})
	}
	close(busy)
	if err := d.bg.Work.Wait(); err != nil {
		t.Fatal(err)
	}
	history, err := ledger.Read(LedgerDir(d.dir))
	if err != nil {
		t.Fatal(err)
	}
	if got := len(history.Open()); got != arbiter.MaxClaims {
		t.Errorf("the ledger has %d of %d fencings; damaged: %v\n%.500s", got, arbiter.MaxClaims, history.Damaged, log)
	}
}

// TestHolderIsOneLine: whoever searches the log for errors finds outages and no planned handovers, and each line has the reason.
func TestHolderIsOneLine(t *testing.T) {
	for _, c := range []struct {
		event status.Event
		want  string
	}{
		{
			status.Event{
				What: status.Holds, Claim: "web", Member: "lb01", Former: "lb02", Token: 19, GapMS: 31,
				Why: "an operator requested a handover",
			},
			`level=INFO msg="the VIP has a new holder" claim=web holder=lb01 former=lb02 token=19 gap=31ms ` +
				`why="an operator requested a handover"`,
		},
		{
			status.Event{What: status.Holds, Claim: "web", Member: "lb01", Former: "lb02", Token: 20, GapMS: 2700, Lost: true, Why: "lb02 was not heard any more"},
			`level=WARN msg="the VIP has a new holder" claim=web holder=lb01 former=lb02 token=20 gap=2.7s ` +
				`why="lb02 was not heard any more"`,
		},
		{
			status.Event{What: status.Nobody, Claim: "web", Former: "lb01", GapMS: 6900, Why: "the permission has ended"},
			`level=ERROR msg="no node is known to hold the VIP" claim=web former=lb01 gap=6.9s why="the permission has ended"`,
		},
		{
			status.Event{What: status.TwoHolders, Claim: "web", Member: "lb01", Former: "lb02", GapMS: -1},
			`level=ERROR msg="address conflict: two hosts are using the VIP" claim=web holder=lb01 former=lb02`,
		},
	} {
		d, l := newRecords(t.Context(), t)
		d.logHolder(c.event)
		if _, line, _ := strings.Cut(strings.TrimSpace(l.String()), " "); line != c.want {
			t.Errorf("got  %s\nwant %s", line, c.want)
		}
	}
}
