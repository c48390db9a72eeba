package own

import (
	"os"
	"sync"
	"sync/atomic"

	"github.com/solovip/solovip/internal/processes"
)

//nolint:gochecknoglobals // a process has one supervisor
var (
	supervisorPID atomic.Int64 // zero in a process without a supervisor
	orphaned      = make(chan struct{})
	noteOrphaned  = sync.OnceFunc(func() { close(orphaned) })
)

// NoteSupervised says that the parent of this process is its supervisor. A worker calls it when it starts.
func NoteSupervised() { supervisorPID.Store(int64(os.Getppid())) }

// NoteOrphaned says that the supervisor of this process has died. The kernel's SIGTERM for that looks like any other.
func NoteOrphaned() { noteOrphaned() }

// Orphaned returns a channel that is closed once NoteOrphaned has been called.
func Orphaned() <-chan struct{} { return orphaned }

// SupervisorDied asks the kernel whether the supervisor of this process has died, or is dying.
//
// It can know that before Orphaned does. The kernel sends a worker SIGTERM when the supervisor's thread that started it has ended. But a
// worker calls NoteOrphaned when its socket to the supervisor is closed, and that happens only after the supervisor's last
// thread has ended.
func SupervisorDied() bool {
	pid := int(supervisorPID.Load())
	return pid != 0 && (processes.Ending(pid) || os.Getppid() != pid)
}
