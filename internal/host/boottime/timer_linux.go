package boottime

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
)

// Timer signals when an instant of the boot clock is reached. If the machine was suspended in between, it does so
// immediately after the resume; a timer of package time would still wait for its whole remaining time.
type Timer struct {
	// C receives one value each time the set instant is reached.
	C <-chan struct{}

	file *os.File
	conn syscall.RawConn
	at   time.Time   // the instant that was set
	off  atomic.Bool // it has expired since, or was never set
}

// NewTimer returns a timer that is not set: timerfd_create(2). Close frees it.
func NewTimer() (*Timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("cannot create a kernel timer (timerfd_create): %w", err)
	}
	c := make(chan struct{}, 1)
	t := &Timer{C: c, file: os.NewFile(uintptr(fd), "timerfd")}
	t.off.Store(true)
	if t.conn, err = t.file.SyscallConn(); err != nil {
		_ = t.file.Close() // nothing was done with it
		return nil, fmt.Errorf("cannot create a kernel timer (timerfd_create): %w", err)
	}
	go t.run(c)
	return t, nil
}

// run sends a value for each expiration, until the timer is closed.
func (t *Timer) run(c chan<- struct{}) {
	var count [8]byte
	_ = t.conn.Read(func(fd uintptr) (done bool) { // it is called at each expiration, and fails when the timer is closed
		if _, _, errno := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&count)), unsafe.Sizeof(count)); errno != 0 { // raw: see clock
			return false
		}
		t.off.Store(true)
		wait.Wake(c)
		return false
	})
}

// Set sets the timer to an instant. If that has passed, the timer expires at once; the zero time stops the timer. A value
// that is already in C stays there. Setting the same instant again costs nothing. Only one goroutine may call Set.
func (t *Timer) Set(at time.Time) error {
	if at.Equal(t.at) && !t.off.Load() {
		return nil
	}
	var spec unix.ItimerSpec
	if !at.IsZero() {
		// Zero would stop the timer. One nanosecond after the boot has always passed.
		spec.Value = unix.NsecToTimespec(max(at.UnixNano(), 1))
	}
	t.off.Store(false)
	var set error
	closed := t.conn.Control(func(fd uintptr) { set = unix.TimerfdSettime(int(fd), unix.TFD_TIMER_ABSTIME, &spec, nil) })
	if err := errors.Join(closed, set); err != nil {
		t.off.Store(true)
		return fmt.Errorf("cannot set a kernel timer (timerfd_settime): %w", err)
	}
	t.at = at
	return nil
}

// Close stops the timer and frees it.
func (t *Timer) Close() error { return t.file.Close() }
