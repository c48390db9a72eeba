package loader

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node"
)

// This file decides whether a live upgrade may begin, by testing whether the new process would be able to start in time.

// notifiedWithin is how long a live upgrade waits for queued notify scripts to start. Scripts that are already running survive the upgrade.
const notifiedWithin = 3 * time.Second

const (
	quickWrite  = 500 * time.Millisecond // the new process has to write its state before it renews a permission
	diskTriedIn = 5 * time.Second        // one quick write in this time is enough, so a busy moment does no harm
)

var (
	errDiskHangs = errors.New("the disk with the state directory is not responding, " +
		"so the new solovip process would not be able to start: repair the disk, " +
		"or move the VIPs with `solovip standby on` and reboot")
	errDiskSlow = errors.New("the disk with the state directory is too slow, so this node could lose its VIPs during the live " +
		"upgrade: try again later, or first move the VIPs away with `solovip standby on`")
)

// TrySuccessors tests the installed program and the disk for each request of a live upgrade, and sends the result to Successors. The tests
// come first because there is no way back once this process has exited. scriptsWait reports whether notify scripts are queued, and write
// makes a test write to the state directory.
func (l *Loader) TrySuccessors(ctx context.Context, requests <-chan struct{}, scriptsWait func() bool, write func() error) {
	for {
		select {
		case <-requests:
		case <-ctx.Done():
			return
		}
		for end := time.Now().Add(notifiedWithin); scriptsWait() && time.Now().Before(end) && wait.Pause(ctx, 10*time.Millisecond); {
		}
		background.Send(ctx, l.Successors, l.trySuccessor(ctx, write))
	}
}

func (l *Loader) trySuccessor(ctx context.Context, write func() error) error {
	ctx, done := context.WithCancel(ctx)
	defer done()
	// The new process has to start before the current permission expires. A node may shorten its permissions below the configured time to
	// make failovers faster, and the event Busy keeps it from doing so during the tests.
	go background.Every(ctx, time.Second, func() { l.bg.Post(node.Busy{}) })
	if err := l.installed().try(ctx); err != nil {
		return fmt.Errorf("the new solovip process would not be able to start: %w", err)
	}
	if err := l.previewer.Load().checkUnloadedEdit(ctx); err != nil {
		return err
	}
	return tryDisk(write)
}

func (l *Loader) installed() program {
	return program{name: os.Args[0], opt: l.opt} // the supervisor starts its workers under its own name
}

// tryDisk returns nil as soon as one write returns quickly. It does not matter whether the write succeeds, because a full or read-only disk
// does not delay a start.
func tryDisk(write func() error) error {
	for end := time.Now().Add(diskTriedIn); time.Now().Before(end); {
		began := time.Now()
		_, err := background.Within(diskTriedIn, func() (struct{}, error) { return struct{}{}, write() })
		if errors.Is(err, background.ErrNoAnswer) {
			return errDiskHangs
		}
		if time.Since(began) <= quickWrite {
			return nil
		}
	}
	return errDiskSlow
}

// Stay records that a live upgrade was refused.
func (l *Loader) Stay(why error) {
	l.bg.Log.Error("live upgrade refused: the current solovip process keeps running", "err", why)
	l.Stayed++
	l.StayWhy = why.Error()
}

// Tried handles a result from Successors. If the new program can start, Tried starts reading the configuration for the upgrade. A slow disk
// is accepted if this node holds no claim, because no permission can expire then.
func (l *Loader) Tried(err error) {
	mayStartLate := errors.Is(err, errDiskSlow) && !l.holdsAnything()
	if err != nil && !mayStartLate {
		l.Stay(err)
		return
	}
	l.Leaving = true
	l.Reader.Ask()
}

func (l *Loader) holdsAnything() bool {
	for range l.claims.Held() {
		return true
	}
	return false
}
