package guardian

import (
	"context"
	"time"

	"github.com/solovip/solovip/internal/host/processes"
)

// This file decides when the guardian, which supervises solovip's worker processes, has to step in for a worker that has died.
//
// Suppose that the worker on a VIP's holder is killed. The services that it has started keep running, and another node will soon start its
// own. Normally the guardian starts a successor process, which stops the services here in time. But the successor may hang on a disk, or
// get too little CPU time. If no heartbeat arrives, the guardian therefore calls Worker.Unattended, which kills the services.
//
// Times are counted in ticks of the guardian's timer (tickEvery).

// successorTicks is the least time that the successor of a lost process gets before Unattended is called, even if the last heartbeat is
// already old. A clean-up by the successor is preferable, because it removes the addresses before it kills the services.
const successorTicks = 2

// attendance is the state behind [Worker.Unattended]. It outlasts the worker's processes.
type attendance struct {
	beaten bool               // a process has sent a heartbeat, so something may be running
	silent int                // ticks since the last heartbeat
	lost   int                // ticks since the sender of that heartbeat was found killed or dead; 0 if it was not
	end    context.CancelFunc // cancels the call of Unattended; nil if none has been made
}

// beat notes a heartbeat: a process looks after the services again.
func (a *attendance) beat() {
	a.close()
	*a = attendance{beaten: true}
}

// close cancels the call of Unattended, if there is one.
func (a *attendance) close() {
	if a.end != nil {
		a.end()
	}
}

// isLost reports whether the process that sent the last heartbeat was killed or has died, without having ended in order.
func (w *worker) isLost() bool {
	if w.Unattended == nil || !w.attendance.beaten {
		return false
	}
	// The process is gone if the worker has no process now, or has a new one that has not sent a heartbeat yet (up).
	replaced := w.cmd == nil || !w.up
	// A process announces an orderly end: it exits for good, wants the program to be executed again, or has nothing to do.
	inOrder := w.final || w.again || w.rests
	// The process has been killed or is exiting, but has not been reaped yet, for example because a thread waits for a disk.
	stuck := w.cmd != nil && (w.killed || w.fate != running)
	return stuck || (replaced && !inOrder)
}

// awaitsSuccessor reports whether Unattended will be due unless a heartbeat comes.
func (w *worker) awaitsSuccessor() bool { return w.attendance.end == nil && w.isLost() }

// noticeUnattended counts n ticks. It starts Unattended in the background once the process is lost, its successor has had successorTicks,
// and there has been no heartbeat for suspectAfter.
func (w *worker) noticeUnattended(n int) {
	a := &w.attendance
	a.silent += n
	if !w.awaitsSuccessor() {
		return
	}
	a.lost++
	if a.lost >= successorTicks && a.silent >= ticks(suspectAfter) {
		w.callUnattended()
	}
}

func (w *worker) callUnattended() {
	ctx, end := context.WithCancel(context.Background())
	w.attendance.end = end
	go w.Unattended(ctx)
}

// awaitProgram waits until the program's file can be read, and calls Unattended if that call becomes due meanwhile.
// Starting the successor from a disk that hangs would block the whole guardian, and no timer could call Unattended.
func (w *worker) awaitProgram(program string) {
	read := make(chan struct{})
	go func() {
		defer close(read)
		processes.AwaitProgram(program)
	}()
	select {
	case <-read:
	case <-time.After(max(successorTicks*tickEvery, suspectAfter-time.Duration(w.attendance.silent)*tickEvery)):
		w.callUnattended()
		<-read
	}
}
