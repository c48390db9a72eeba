package own

import (
	"os"
	"sync"
	"sync/atomic"
)

//nolint:gochecknoglobals // a process has one supervisor
var (
	supervisorPID atomic.Int64 // zero in a process without a supervisor
	orphaned      = make(chan struct{})
	noteOrphaned  = sync.OnceFunc(func() { close(orphaned) })
)

// NoteSupervised says that the parent of this process is its supervisor. A worker calls it when it starts.
func NoteSupervised() { supervisorPID.Store(int64(os.Getppid())) }

// SupervisorPID returns the ID of this process's supervisor, even after its death. It is zero in a process without a supervisor.
func SupervisorPID() int { return int(supervisorPID.Load()) }

// NoteOrphaned says that the supervisor of this process has died. The kernel's SIGTERM for that looks like any other.
func NoteOrphaned() { noteOrphaned() }

// Orphaned returns a channel that is closed once NoteOrphaned has been called.
func Orphaned() <-chan struct{} { return orphaned }
