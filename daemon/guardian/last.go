package guardian

// This file handles the end of a worker's last process, after which the guardian either exits or has the program executed again. The
// worker's services may still be running then, and no successor will look after them. The guardian therefore calls Worker.Left or
// Worker.Abandoned. It goes on ticking meanwhile, because the service manager's watchdog would otherwise kill a stop command halfway.

// afterLast calls the function for the way in which the worker's last process has ended. code is that process's exit code.
func (g *guardian) afterLast(w *worker, code int) {
	call := w.Abandoned
	switch {
	case g.hurried, w.final && code == 0:
		return
	case g.code == Again:
		call = w.Left
	}
	if call == nil {
		return
	}
	w.attendance.close()
	w.attendance = attendance{} // Unattended is not due any more
	g.calls++
	go func() {
		call()
		g.returned <- struct{}{}
	}()
}
