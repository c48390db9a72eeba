package witnessd

import (
	"context"
	"errors"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node/diagnose"
)

// This file handles an etcd that has failed because the disk is full.
//
// When etcd fails, the witness exits and systemd starts it again. On a full disk that would repeat every second, and the other members
// would see only a closed port. So the witness then stays in the mesh, where it reports the disk, and exits once a new start may succeed.

const (
	// someRoom is the free space below which a disk counts as full, in bytes.
	someRoom = 1 << 20
	// etcd reserves its log in large pieces, so it can lack room on a disk that is not quite full. Nothing shows how much etcd needs, so
	// the witness restarts after retryAfter even if no space was freed.
	retryAfter = time.Minute
)

// space is the free space of a disk, in bytes. Both figures are 0 if no inode is left.
type space struct {
	available uint64 // to all users
	// unused includes the blocks that the file system reserves, of which root can use most. On a disk that root has filled, only this
	// figure grows when the first gigabytes are freed.
	unused uint64
}

// spaceOf returns the free space of the disk with the directory.
func spaceOf(dir string) (space, error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return space{}, err
	}
	if fs.Files > 0 && fs.Ffree == 0 {
		return space{}, nil
	}
	block := uint64(fs.Bsize) //nolint:gosec // a block size is positive
	return space{available: fs.Bavail * block, unused: fs.Bfree * block}, nil
}

// awaitRoom is called when etcd has failed. If the disk is full, it reports that and waits until a new start may succeed. Otherwise it
// returns at once.
func (s *site) awaitRoom(ctx context.Context, failure error) {
	before, err := spaceOf(s.opt.StateDir)
	isFull := before.available < someRoom || errors.Is(failure, unix.ENOSPC)
	if err != nil || !isFull {
		return
	}
	s.log.ErrorContext(ctx, "the witness's etcd has stopped, and its disk is full: the witness starts again when space has been freed",
		"dir", s.opt.StateDir, "err", failure)
	s.diskFull.Store(true)
	// Report readiness, because `systemctl start` would otherwise hang until its timeout. If the message is lost, systemd restarts the
	// witness at that timeout.
	_, _ = sd.SdNotify(false, sd.SdNotifyReady+"\nSTATUS=etcd has stopped, because the disk is full")
	for began := time.Now(); wait.Pause(ctx, time.Second); {
		free, err := spaceOf(s.opt.StateDir)
		mayBeEnough := free.available >= someRoom && time.Since(began) > retryAfter
		if err != nil || free.unused >= before.unused+someRoom || mayBeEnough {
			return
		}
	}
}

// diskProblems returns the problem that the disk is full, for as long as awaitRoom is waiting.
func (s *site) diskProblems(member string) []health.Problem {
	if !s.diskFull.Load() {
		return nil
	}
	return []health.Problem{diagnose.WitnessDiskFull(member, s.opt.StateDir)}
}
