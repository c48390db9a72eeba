package guardian

import "github.com/solovip/solovip/internal/processes"

// suspectAfter is the silence from which the guardian asks the kernel about a worker. Nothing tells it of a process that cannot end.
const suspectAfter = 2 * BeatEvery

// fate is what the guardian has seen of the end of a process that it has not reaped.
type fate uint8

const (
	running fate = iota
	ending       // at the last tick; it may just need a moment
	stuck        // at two ticks in a row, so Stuck was called
)

// awaitsEnd reports whether the process has to end at once, or else Stuck is due.
func (w *worker) awaitsEnd() bool {
	watched := w.cmd != nil && w.Stuck != nil && w.fate != stuck
	return watched && (w.killed || w.fate == ending)
}

// noticeStuck calls Stuck if that is due. It does not wait for it.
func (w *worker) noticeStuck() {
	if w.Stuck == nil {
		return
	}
	overdue := w.missed >= ticks(suspectAfter) && !w.again // after Again its successor may still come in time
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
