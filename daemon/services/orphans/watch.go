package orphans

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/internal/async/wait"
)

// Watcher keeps in memory what is needed to kill the services of a run directory. When they have to be killed, the disk under that
// directory may no longer answer. The zero value holds nothing.
type Watcher struct{ latest atomic.Pointer[guard.Targets] }

// Targets returns what the run directory has listed when it was last read.
func (w *Watcher) Targets() guard.Targets {
	if t := w.latest.Load(); t != nil {
		return *t
	}
	return guard.Targets{}
}

func (w *Watcher) read(runDir string) {
	targets := guard.ReadTargets(runDir)
	w.latest.Store(&targets)
}

const (
	// missingEvery is how often Watch looks for a run directory that the worker has not created yet.
	missingEvery = 200 * time.Millisecond

	// After each read, Watch pauses for restFactor times as long as the read took. That limits it to a tenth of a core while hundreds of
	// services start.
	restFactor = 9
)

// Watch reads the run directory whenever a file in it is replaced or removed, until ctx ends.
func (w *Watcher) Watch(ctx context.Context, runDir string) error {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return os.NewSyscallError("inotify_init1", err)
	}
	changes := os.NewFile(uintptr(fd), "inotify")
	defer changes.Close()
	defer context.AfterFunc(ctx, func() { _ = changes.SetReadDeadline(time.Now()) })()
	events := make([]byte, 16<<10)
	for ctx.Err() == nil {
		// The watch is added each time, because the directory may have been removed and created again.
		if _, err := unix.InotifyAddWatch(fd, runDir, unix.IN_MOVED_TO|unix.IN_CREATE|unix.IN_DELETE); err != nil {
			wait.Pause(ctx, missingEvery)
			continue
		}
		began := time.Now()
		w.read(runDir)
		wait.Pause(ctx, min(restFactor*time.Since(began), time.Second))
		if _, err := changes.Read(events); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
