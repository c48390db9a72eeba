package boottime

import (
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Waker makes the kernel send SIGCONT to this process at an instant of the boot clock. So the process goes on then if a signal has
// stopped it. It has no effect on a process that runs, on one that a debugger holds, or in a frozen control group.
type Waker struct{ id int32 }

// sigevent is the kernel's struct of that name, see sigevent(7).
type sigevent struct {
	_      uintptr
	signal int32
	_      int32    // 0 is SIGEV_SIGNAL: to the whole process
	_      [52]byte // the kernel reads 64 bytes in all
}

// NewWaker returns a Waker that is not set: timer_create(2). Close frees it. Child processes do not inherit it.
func NewWaker() (*Waker, error) {
	w, event := &Waker{}, sigevent{signal: int32(unix.SIGCONT)}
	_, _, errno := unix.RawSyscall(unix.SYS_TIMER_CREATE, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&w.id)))
	if errno != 0 {
		return nil, fmt.Errorf("cannot create the timer that resumes solovip if a signal has stopped it: %w", errno)
	}
	return w, nil
}

// Set replaces the instant. If it has passed, the signal is sent at once.
func (w *Waker) Set(at time.Time) error {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(max(at.UnixNano(), 1))} // zero would stop the timer
	_, _, errno := unix.RawSyscall6(unix.SYS_TIMER_SETTIME, uintptr(w.id), unix.TIMER_ABSTIME, uintptr(unsafe.Pointer(&spec)), 0, 0, 0)
	if errno != 0 {
		return fmt.Errorf("cannot set the timer that resumes solovip if a signal has stopped it: %w", errno)
	}
	return nil
}

// Close frees the Waker. No signal comes after that. Call it only once.
func (w *Waker) Close() {
	_, _, _ = unix.RawSyscall(unix.SYS_TIMER_DELETE, uintptr(w.id), 0, 0) // it fails only for a timer that does not exist
}
