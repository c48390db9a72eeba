package probe

import (
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/config/virtual"
)

// Polled is a Prober whose attempts a Poller can make.
type Polled interface {
	// polled returns the checker, and what is said over the connection; nil: nothing. ok is false if the attempts need a goroutine.
	polled() (c *virtual.Checker, talk func(io.ReadWriter) Outcome, ok bool)
}

// AsPolled returns the prober as one that a Poller can run; nil: it needs a goroutine of its own.
func AsPolled(p Prober) Polled {
	if polled, is := p.(Polled); is {
		if c, _, ok := polled.polled(); ok && c.Target.Addr().Zone() == "" && c.Bind.Addr().Zone() == "" {
			return polled
		}
	}
	return nil
}

// Poller makes attempts of TCP_CHECK and plain HTTP_GET, many at a time, on the goroutine that calls it. None of its methods blocks. That
// takes half the processor time of a goroutine and a net.Conn for each attempt. It is not safe for concurrent use.
type Poller struct {
	epoll    int
	number   int32              // of the last attempt
	running  map[int32]*Attempt // by number
	eager    []*Attempt         // those that can go on without an event
	idle     []*talker
	events   [256]unix.EpollEvent
	deadline time.Time // no attempt times out before
	active   time.Time // when an attempt last began or got on
}

// Attempt is one that a Poller is making.
type Attempt struct {
	number   int32
	checker  *virtual.Checker
	talk     func(io.ReadWriter) Outcome
	done     func(Outcome)
	deadline time.Time
	conn     socket
	talker   *talker // nil: it is still connecting
}

const (
	// Poll is due again after a quarter of the time for which nothing has happened, within these limits.
	soonestPoll = 5 * time.Millisecond
	latestPoll  = 50 * time.Millisecond
	// pollAfter is after how many starts the attempts go on by themselves. Otherwise the first of thousands would time out meanwhile.
	pollAfter = 64
	// mostTalkers is how many coroutines wait for another attempt at most. A new one would have to grow its stack again.
	mostTalkers = 256
)

// NewPoller returns a Poller without attempts. Close it after use.
func NewPoller() (*Poller, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("cannot create an epoll instance for the health checks: %w", err)
	}
	return &Poller{epoll: epoll, running: map[int32]*Attempt{}}, nil
}

// Start begins an attempt. done is called once with its outcome, by this or a later call of a method. It must not call the Poller.
func (p *Poller) Start(now time.Time, prober Polled, done func(Outcome)) *Attempt {
	c, talk, _ := prober.polled()
	p.number++
	a := &Attempt{number: p.number, checker: c, talk: talk, done: done, deadline: now.Add(c.Timeout)}
	var err error
	if a.conn.fd, err = connect(c); err != nil {
		done(failed(unconnected(c, err)))
		return a
	}
	// A script that is being started has a copy of the socket for a moment, so an event may outlive it. The number tells that.
	wanted := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET, Fd: a.number}
	if err := unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, a.conn.fd, &wanted); err != nil {
		p.end(a, failed(unconnected(c, unmadeError{err})))
		return a
	}
	if len(p.running) == 0 || a.deadline.Before(p.deadline) {
		p.deadline = a.deadline
	}
	if p.running[a.number], p.active = a, now; a.number%pollAfter == 0 {
		p.Poll(now)
	}
	return a
}

// Poll lets the attempts go on that can, and ends those whose time was up at now. An answer that has arrived counts, however late
// Poll is called.
func (p *Poller) Poll(now time.Time) {
	eager := p.eager
	p.eager = nil
	for _, a := range eager {
		if p.running[a.number] == a {
			p.active = now
			p.resume(a)
		}
	}
	for left := len(p.running); left > 0; left -= len(p.events) {
		n := readyEvents(p.epoll, p.events[:])
		for _, ev := range p.events[:n] {
			if a := p.running[ev.Fd]; a != nil {
				p.active = now
				p.advance(a, ev.Events)
			}
		}
		if n < len(p.events) {
			break
		}
	}
	if len(p.running) > 0 && !now.Before(p.deadline) {
		p.expire(now)
	}
}

// Due returns when Poll has to be called next; zero: no attempt is running.
func (p *Poller) Due(now time.Time) time.Time {
	if len(p.running) == 0 {
		return time.Time{}
	}
	if due := now.Add(min(max(now.Sub(p.active)/4, soonestPoll), latestPoll)); due.Before(p.deadline) {
		return due
	}
	return p.deadline
}

// Cancel ends an attempt as if its time were up, unless it is over.
func (p *Poller) Cancel(a *Attempt) {
	switch {
	case p.running[a.number] != a:
	case a.talker == nil:
		p.end(a, failed(unconnected(a.checker, errTimeout)))
	default:
		a.conn.late = true
		p.resume(a) // it cannot wait any more, so it ends
	}
}

// Close cancels all attempts.
func (p *Poller) Close() {
	for _, a := range p.running {
		p.Cancel(a)
	}
	for _, t := range p.idle {
		t.stop()
	}
	_ = unix.Close(p.epoll) // nothing can be lost
}

// expire ends the attempts whose time is up.
func (p *Poller) expire(now time.Time) {
	p.deadline = time.Time{}
	for _, a := range p.running {
		switch {
		case !now.Before(a.deadline):
			p.Cancel(a)
		case p.deadline.IsZero() || a.deadline.Before(p.deadline):
			p.deadline = a.deadline
		}
	}
}

// advance handles an event of an attempt's socket.
func (p *Poller) advance(a *Attempt, events uint32) {
	if a.talker == nil {
		if err := connected(a.checker, a.conn.fd, events); err != nil {
			p.end(a, failed(unconnected(a.checker, err)))
			return
		}
		if a.talk == nil {
			p.end(a, Outcome{OK: true})
			return
		}
		if last := len(p.idle) - 1; last >= 0 {
			a.talker, p.idle = p.idle[last], p.idle[:last]
		} else {
			a.talker = newTalker()
		}
		a.talker.attempt, a.conn.empty = a, events == unix.EPOLLOUT
	}
	p.resume(a)
}

// resume lets a conversation go on until it has to wait, or is over.
func (p *Poller) resume(a *Attempt) {
	t := a.talker
	a.conn.share = share
	if over, _ := t.next(); !over {
		if a.conn.share <= 0 && !slices.Contains(p.eager, a) {
			p.eager = append(p.eager, a)
		}
		return
	}
	if t.attempt = nil; len(p.idle) < mostTalkers {
		p.idle = append(p.idle, t)
	} else {
		t.stop()
	}
	p.end(a, t.outcome)
}

func (p *Poller) end(a *Attempt, o Outcome) {
	a.conn.close()
	delete(p.running, a.number)
	a.done(o)
}

// talker is a coroutine that has conversations, one after the other. So they are written as if their reads and writes blocked.
type talker struct {
	attempt *Attempt
	outcome Outcome                // of the last conversation
	next    func() (over, ok bool) // goes on until the conversation has to wait, or is over
	stop    func()
}

func newTalker() *talker {
	t := &talker{}
	t.next, t.stop = iter.Pull(func(yield func(over bool) bool) {
		wait := func() { yield(false) }
		for more := true; more; more = yield(true) {
			t.attempt.conn.wait = wait
			t.outcome = t.attempt.talk(&t.attempt.conn)
		}
	})
	return t
}
