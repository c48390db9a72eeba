package guardian

import "github.com/solovip/solovip/internal/host/processes"

// The guardian is the parent process that watches the daemon's worker processes, and replaces one that has died. A worker that was killed
// cannot finish exiting while one of its threads waits in the kernel, for example for a stalled disk. Its replacement cannot start until
// then, so nobody would stop the guarded services before another node starts its own. The guardian therefore looks for such a process, and
// calls Worker.Stuck, which kills the services.
//
// The guardian looks at each tick of its timer.

// suspectAfter is how long a worker has to be silent before the guardian asks the kernel whether it is exiting. The guardian has to ask,
// because a parent gets no signal until the exit is complete.
const suspectAfter = 2 * BeatEvery

// fate is what the guardian has seen of the end of a process that it has not reaped.
type fate uint8

const (
	running fate = iota
	ending       // at the last tick; it may just need a moment
	stuck        // at two ticks in a row, so Stuck was called
)

// awaitsEnd reports whether the process should be about to disappear. The guardian then skips no tick, so that Stuck is not called late.
func (w *worker) awaitsEnd() bool {
	watched := w.cmd != nil && w.Stuck != nil && w.fate != stuck
	return watched && (w.killed || w.fate == ending)
}

// noticeStuck calls Stuck if the process has been exiting at two ticks in a row. It does not wait for Stuck to return.
func (w *worker) noticeStuck() {
	if w.Stuck == nil {
		return
	}
	// w.again is set during a live upgrade, in which the worker exits on purpose and leaves the services running for the new program. Its
	// silence is then no reason to kill them.
	overdue := w.missed >= ticks(suspectAfter) && !w.again
	suspect := w.killed || overdue
	switch w.fate {
	case running:
		if suspect && processes.Ending(w.cmd.Process.Pid) {
			w.fate = ending
		}
	case ending:
		w.fate = stuck
		go w.Stuck(w.cmd.Process.Pid)
	case stuck:
	}
}
