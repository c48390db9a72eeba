package rawip

import (
	"errors"
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Queue waits for adverts at many Listeners at once.
type Queue struct {
	epoll   int
	arrived [64]int32 // memory for the result of Wait
}

// NewQueue returns a Queue, which stays open for as long as the process runs.
func NewQueue() (*Queue, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("wait for adverts: %w", err)
	}
	return &Queue{epoll: fd}, nil
}

// Add makes Wait wait for this Listener too, until it is closed, and return this number for it.
func (q *Queue) Add(l *Listener, number int32) error {
	var set error
	err := l.raw.Control(func(fd uintptr) {
		set = unix.EpollCtl(q.epoll, unix.EPOLL_CTL_ADD, int(fd), &unix.EpollEvent{Events: unix.EPOLLIN, Fd: number})
	})
	if err := errors.Join(err, set); err != nil {
		return fmt.Errorf("wait for adverts: %w", err)
	}
	return nil
}

// Wait waits until adverts have arrived at some of the Listeners, and returns their numbers, which are valid until the next call.
// Only one goroutine may call it.
func (q *Queue) Wait() (arrived []int32, err error) {
	events, arrived := make([]unix.EpollEvent, len(q.arrived)), q.arrived[:0]
	n, err := unix.EpollWait(q.epoll, events, -1)
	for errors.Is(err, unix.EINTR) {
		n, err = unix.EpollWait(q.epoll, events, -1)
	}
	for _, ev := range events[:max(n, 0)] {
		arrived = append(arrived, ev.Fd)
	}
	return arrived, err
}

// Empty reports whether the kernel has no advert for any of the Listeners. It does not wait.
func (q *Queue) Empty() bool {
	var event unix.EpollEvent
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(q.epoll), uintptr(unsafe.Pointer(&event)), 1, 0, 0, 0)
	return n == 0 && errno == 0
}
