package outlet

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/log/journal"
)

// Limit is the size of the queue in bytes: enough for the stacks of a large program, or for some thousand lines.
const Limit = 1 << 20

// atOnce is how many bytes a writable pipe or socket accepts without blocking.
const atOnce = 4096

// failedPause is the pause after a failed write, for example on a full disk.
const failedPause = time.Second

// Outlet is an io.Writer for a file descriptor that never blocks. Its methods are safe for concurrent use.
type Outlet struct {
	fd      int
	spare   int              // replaces fd when nobody can read that any more; -1: none
	journal *journal.Journal // gets the lines instead of fd; nil: none

	mu      sync.Mutex // guards the fields below
	queue   [][]byte
	size    int  // bytes in the queue and in the present write
	writing bool // the goroutine is running
	private bool // no other process writes to fd
	lost    int  // dropped writes that have not been reported yet
	told    func(lost int)
	idle    *sync.Cond
}

// New returns an outlet for a file descriptor. It never closes the descriptor.
func New(fd int) *Outlet {
	o := &Outlet{fd: fd, spare: -1}
	o.idle = sync.NewCond(&o.mu)
	return o
}

// NewPrivate returns an outlet for a pipe that only this process writes to. When the pipe's reader is gone, spare
// replaces it under the same descriptor number, so that the stack of a panic goes there, too.
func NewPrivate(fd, spare int) *Outlet {
	o := New(fd)
	o.spare, o.private = spare, true
	return o
}

// NewJournal returns an outlet that sends lines to the journal. What the journal does not accept goes to the descriptor.
func NewJournal(fd int, j *journal.Journal) *Outlet {
	o := New(fd)
	o.journal = j
	return o
}

// Fd returns the file descriptor.
func (o *Outlet) Fd() uintptr { return uintptr(o.fd) }

// Told sets a function that is called when somebody reads again after writes were dropped. It is called in a
// goroutine of the outlet, and may write to the outlet.
func (o *Outlet) Told(f func(lost int)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.told = f
}

// Write queues a copy of p, or drops all of it if the queue is full. It always succeeds.
func (o *Outlet) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	// A line that is written directly is not lost if this process panics or is killed right after Write.
	if !o.writing && o.private && len(p) <= atOnce && writable(o.fd) {
		if n, err := unix.Write(o.fd, p); err == nil && n == len(p) {
			return n, nil
		}
	}
	if o.size+len(p) > Limit {
		o.lost++
		return len(p), nil
	}
	o.queue = append(o.queue, append([]byte(nil), p...))
	o.size += len(p)
	if !o.writing {
		o.writing = true
		go o.run()
	}
	return len(p), nil
}

// Flush waits until everything is written, but at most for the limit.
func (o *Outlet) Flush(limit time.Duration) {
	end := time.Now().Add(limit)
	if o.journal != nil {
		defer func() { o.journal.Settle(time.Until(end)) }()
	}
	wait.While(o.idle, limit, func() bool { return o.writing })
}

// run writes until the queue is empty.
func (o *Outlet) run() {
	for {
		o.mu.Lock()
		if len(o.queue) == 0 {
			if lost, told := o.lost, o.told; lost > 0 && told != nil {
				o.lost = 0
				o.mu.Unlock()
				told(lost)
				continue
			}
			o.writing = false
			o.idle.Broadcast()
			o.mu.Unlock()
			return
		}
		p := o.queue[0]
		o.queue = o.queue[1:]
		o.mu.Unlock()
		err := o.deliver(p)
		o.mu.Lock()
		o.size -= len(p)
		if err != nil {
			o.lost++
		}
		o.mu.Unlock()
		if err != nil {
			time.Sleep(failedPause) // nothing reports when writing works again
		}
	}
}

// deliver sends the lines of p to the journal, or else writes them.
func (o *Outlet) deliver(p []byte) error {
	if o.journal == nil {
		return o.write(p)
	}
	for line := range bytes.Lines(p) {
		if o.journal.Send(string(line)) == nil {
			continue
		}
		if err := o.write(line); err != nil {
			return err
		}
	}
	return nil
}

// write writes all of p, however long that takes. It does not use os.File: the Go runtime ends the program if the
// reader of its standard error is gone.
func (o *Outlet) write(p []byte) error {
	for len(p) > 0 {
		n, err := unix.Write(o.fd, p)
		switch {
		case err == nil:
			p = p[n:]
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN): // somebody has made the descriptor non-blocking
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(o.fd), Events: unix.POLLOUT}}, -1) // the next write reports an error
		case errors.Is(err, unix.EPIPE) && o.spare >= 0:
			if err := unix.Dup3(o.spare, o.fd, 0); err != nil {
				return err
			}
			o.mu.Lock()
			o.private = false
			o.mu.Unlock()
			o.spare = -1
		default:
			return err
		}
	}
	return nil
}

// writable reports whether a short write would not block.
func writable(fd int) bool {
	p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
	n, err := unix.Poll(p, 0)
	return err == nil && n == 1 && p[0].Revents == unix.POLLOUT
}

// Stream returns the ID of an open file in the format of $JOURNAL_STREAM, see systemd.exec(5). It returns "" if the
// file cannot be examined.
func Stream(fd uintptr) string {
	var st unix.Stat_t
	if unix.Fstat(int(fd), &st) != nil {
		return ""
	}
	return fmt.Sprintf("%d:%d", st.Dev, st.Ino)
}
