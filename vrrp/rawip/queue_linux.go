package rawip

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/descriptor"
)

// Queue waits for adverts at many Listeners at once.
//
// Its goroutine waits in Go's network poller: a thread that blocks in a system call costs several switches of threads each time. The
// poller does not get the epoll of the Listeners, because each advert would wake it, even while nobody waits. It gets a second one, the
// bell, which reports the first one once for each Wait.
type Queue struct {
	epoll int
	bell  syscall.RawConn
	poll  func(bell uintptr) (done bool) // look, made once so that Wait needs no memory

	events  [64]unix.EpollEvent
	arrived []int32 // the result of look
	err     error   // the same
}

// NewQueue returns a Queue, which stays open for as long as the process runs.
func NewQueue() (*Queue, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("cannot wait for adverts: %w", err)
	}
	q := &Queue{epoll: fd}
	if q.bell, err = newBell(fd); err != nil {
		_ = unix.Close(fd) // report the first error
		return nil, fmt.Errorf("cannot wait for adverts: %w", err)
	}
	q.poll = q.look
	return q, nil
}

// newBell returns an epoll in Go's network poller that has another epoll in it, and does not report that yet.
func newBell(epoll int) (syscall.RawConn, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	err = errors.Join(unix.SetNonblock(fd, true), unix.EpollCtl(fd, unix.EPOLL_CTL_ADD, epoll, &unix.EpollEvent{}))
	file := os.NewFile(uintptr(fd), "vrrp bell")
	if err = errors.Join(err, file.SetDeadline(time.Time{})); err != nil { // that fails if the poller has refused it
		_ = file.Close() // report the first error
		return nil, err
	}
	return file.SyscallConn()
}

// Add makes Wait wait for this Listener too, until it is closed, and return this number for it.
func (q *Queue) Add(l *Listener, number int32) error {
	err := descriptor.UseRaw(l.raw, func(fd int) error {
		return unix.EpollCtl(q.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: number})
	})
	if err != nil {
		return fmt.Errorf("cannot wait for adverts: %w", err)
	}
	return nil
}

// Wait waits until adverts have arrived at some of the Listeners, and returns their numbers, which are valid until the next call.
// Only one goroutine may call it.
func (q *Queue) Wait() (arrived []int32, err error) {
	if err := q.bell.Read(q.poll); err != nil {
		return nil, err
	}
	return q.arrived, q.err
}

// look notes the Listeners that have adverts. If there are none, it makes the bell report the next one.
func (q *Queue) look(bell uintptr) (done bool) {
	_, _ = ready(bell, q.events[:1]) // the bell falls silent when its event is taken
	n, err := ready(uintptr(q.epoll), q.events[:])
	q.arrived, q.err = q.arrived[:0], err
	for _, ev := range q.events[:n] {
		q.arrived = append(q.arrived, ev.Fd)
	}
	if n == 0 && err == nil {
		q.err = unix.EpollCtl(int(bell), unix.EPOLL_CTL_MOD, q.epoll, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLONESHOT})
	}
	return n > 0 || q.err != nil
}

// Empty reports whether the kernel has no advert for any of the Listeners. It does not wait.
func (q *Queue) Empty() bool {
	var event [1]unix.EpollEvent
	n, err := ready(uintptr(q.epoll), event[:])
	return n == 0 && err == nil
}

// ready takes the events that an epoll has now, and returns their number: epoll_pwait(2).
func ready(epoll uintptr, events []unix.EpollEvent) (int, error) {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, epoll, uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
