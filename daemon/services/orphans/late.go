package orphans

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/processes"
)

// This file kills the services when a worker has died and its successor is late, or when a worker hangs while it stops. It also finds out
// whether any other process is looking after the services.

// signalEvery is how often KillUntil repeats its signals. systemd or a container engine may restart a service that was killed.
const signalEvery = 20 * time.Millisecond

// KillUntil sends SIGKILL to the services that only a holder may run, and repeats that until ctx ends. Call it when the worker is dead and
// its successor is late, and end ctx before the successor can start a service. known has the services that a [Watcher] has read earlier, so
// that they can be killed without using the run directory.
//
// KillUntil also runs the stop commands and tells systemd, unless the successor is already doing that. The node that takes over waits only
// a limited time for these services to stop, which is too short to wait for the successor first.
func (s Services) KillUntil(ctx context.Context, known guard.Targets) {
	go s.stopUnattended(ctx)
	s.signalWhile(known, func() bool { return ctx.Err() == nil }, func() {
		s.Log.Warn("a solovip worker process has died and the clean-up is overdue, perhaps because a disk hangs: " +
			"killing the remaining processes of the guarded services")
	})
}

// signalWhile sends SIGKILL to the services for as long as goOn returns true. It calls log once, if there is a service.
func (s Services) signalWhile(known guard.Targets, goOn func() bool, log func()) {
	var now Watcher
	now.latest.Store(&known)
	targets := known // the first signal uses these, because a run directory on a failed disk lists nothing
	go now.read(s.RunDir)
	for logged := false; goOn(); wait.Pause(context.Background(), signalEvery) {
		targets.Kill()
		if !logged && !targets.Empty() {
			logged = true
			log()
		}
		targets = now.Targets()
	}
}

// stopUnattended completes the kill by running the stop commands, as soon as no other process is doing that. It returns when the services
// are verified to be stopped, or when ctx has ended.
func (s Services) stopUnattended(ctx context.Context) {
	for ctx.Err() == nil && !s.stopOnce(ctx) {
		wait.Pause(ctx, signalEvery)
	}
}

func (s Services) stopOnce(ctx context.Context) (stopped bool) {
	if !s.unattended() {
		return false
	}
	notice, err := announceAlone(s.RunDir)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return false
	}
	// If the kill cannot be announced, it might hit a service that the next worker has just started. The kill matters more.
	if err == nil {
		defer notice.Close()
	}
	// If a new worker has the run directory, only that worker may write the run state.
	unclaimed := s.owner() != ours
	return s.unattended() && s.kill(ctx, s.unattended, unclaimed)
}

// unattended reports whether the services are left to themselves: no other process is running their stop commands, and none may start them.
func (s Services) unattended() bool {
	switch s.owner() {
	// If the worker is ending, its supervisor or the clean-up calls Kill.
	case ending, stranger:
		return false
	case nobody, dead:
		return true
	case ours:
	}
	file, err := openLock(s.RunDir, 0)
	if err != nil {
		return true
	}
	defer file.Close()
	return !Killing.isAssumed(file) && !Attending.isAssumed(file)
}

// ownerKind says which process holds the lock of the run directory.
type ownerKind uint8

const (
	nobody   ownerKind = iota // there is no owner, or the lock file cannot be read
	dead                      // the lock names a process that is gone
	ours                      // this process, or its worker
	ending                    // a worker that runs no more code, but cannot end
	stranger                  // another daemon, beside which this one was started by mistake
)

// owner returns which process holds the lock of the run directory.
//
// The lock file can name a dead process for two reasons. The successor may have taken the lock, but hang before it has written its own
// process ID. Or the dead process had forked a child, which shares all its locks until the child calls exec.
func (s Services) owner() ownerKind {
	pid, err := control.Owner(s.RunDir)
	switch {
	case err != nil:
		return nobody
	case errors.Is(syscall.Kill(pid, 0), syscall.ESRCH):
		return dead
	case processes.Ending(pid):
		return ending
	case pid == os.Getpid(), parentOf(pid) == os.Getpid():
		return ours
	}
	return stranger
}

// parentOf returns the ID of a process's parent, or 0 if that cannot be read.
func parentOf(pid int) int {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, err := process.Stat()
	if err != nil {
		return 0
	}
	return stat.PPID
}

// KillOwn kills the services of the worker that calls it, and returns when that is verified or ctx has ended. The worker must be stopping,
// so that it starts none of them again.
func (s Services) KillOwn(ctx context.Context) {
	s.killWhile(ctx, func() bool { return true })
}
