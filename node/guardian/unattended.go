package guardian

import (
	"context"
	"os"
	"time"
)

// successorTicks is how long the successor of a lost process has to clean up before Unattended is called, however long the silence
// has lasted. A successor removes the addresses before it kills the services, which is the better order.
const successorTicks = 2

// attendance is the state behind [Worker.Unattended]. It outlasts the worker's processes.
type attendance struct {
	beaten bool               // a process has sent a heartbeat, so something may be running
	silent int                // ticks since the last heartbeat
	lost   int                // ticks since the process of that heartbeat was seen to be killed or dead; 0: it was not
	end    context.CancelFunc // of the call of Unattended; nil: there is none
}

// beat notes a heartbeat: a process looks after the services again.
func (a *attendance) beat() {
	a.close()
	*a = attendance{beaten: true}
}

// close ends the call of Unattended.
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
	replaced := w.cmd == nil || !w.up
	inOrder := w.final || w.again || w.rests
	stuck := w.cmd != nil && (w.killed || w.fate != running)
	return stuck || (replaced && !inOrder)
}

// awaitsSuccessor reports whether Unattended will be due unless a heartbeat comes.
func (w *worker) awaitsSuccessor() bool { return w.attendance.end == nil && w.isLost() }

// noticeUnattended counts n ticks, and calls Unattended if that is due. It does not wait for it.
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

// awaitProgram reads the beginning of the program's file before a successor is started, and calls Unattended if that hangs. The start
// itself cannot be watched: while the kernel loads a program for it, a Go process with one processor runs nothing else.
func (w *worker) awaitProgram(program string) {
	read := make(chan struct{})
	go func() {
		defer close(read)
		if file, err := os.Open(program); err == nil { // the start reports an error
			_, _ = file.Read(make([]byte, 1))
			_ = file.Close()
		}
	}()
	select {
	case <-read:
	case <-time.After(max(successorTicks*tickEvery, suspectAfter-time.Duration(w.attendance.silent)*tickEvery)):
		w.callUnattended()
		<-read
	}
}
