package probe

import (
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/port"
)

func newPoller(t *testing.T) *Poller {
	t.Helper()
	p, err := NewPoller()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func polledOf(t *testing.T, c virtual.Checker, limit time.Duration) Polled {
	t.Helper()
	c.Timeout = limit
	p, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return AsPolled(p)
}

// poll makes attempts at the same time, and returns their outcomes in the order in which they have ended.
func poll(t *testing.T, all ...Polled) (outcomes []Outcome) {
	t.Helper()
	p := newPoller(t)
	defer p.Close()
	for _, one := range all {
		p.Start(time.Now(), one, func(o Outcome) { outcomes = append(outcomes, o) })
	}
	for due := time.Now(); !due.IsZero(); due = p.Due(time.Now()) {
		<-time.After(time.Until(due))
		p.Poll(time.Now())
	}
	if len(outcomes) != len(all) {
		t.Fatalf("%d attempts have had %d outcomes", len(all), len(outcomes))
	}
	return outcomes
}

// answering returns a server that reads a request, and then calls answer.
func answering(t *testing.T, answer func(net.Conn)) virtual.Checker {
	t.Helper()
	return get(listen(t, "127.0.0.1:0", func(conn net.Conn) {
		defer closeIt(conn)
		_, _ = conn.Read(make([]byte, 1024))
		answer(conn)
	}), virtual.URL{Path: "/"})
}

func answerWell(conn net.Conn) { _, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\n") }

func staySilent(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }

// TestPollerIsFair: servers that never stop talking, or never begin, keep no other attempt waiting. They end when their time is up.
func TestPollerIsFair(t *testing.T) {
	endless := answering(t, func(conn net.Conn) {
		answerWell(conn)
		for body, err := make([]byte, 1<<20), error(nil); err == nil; {
			_, err = conn.Write(body)
		}
	})
	all := []Polled{polledOf(t, endless, 3*time.Second), polledOf(t, answering(t, staySilent), 3*time.Second)}
	good := polledOf(t, answering(t, answerWell), time.Minute)
	for range 3 * pollAfter {
		all = append(all, good)
	}
	for i, o := range poll(t, all...) {
		if late := i >= 3*pollAfter; o.OK == late || late && !strings.HasSuffix(o.Why, "/: no answer in time") {
			t.Errorf("outcome %d: %+v", i, o)
		}
	}
}

// TestPollerIsLate: what has arrived counts, even if this process was stalled beyond the timeout. A server that has accepted a
// connection is up, even if it has reset it since.
func TestPollerIsLate(t *testing.T) {
	reset := make(chan struct{})
	at := listen(t, "127.0.0.1:0", func(conn net.Conn) {
		_ = conn.(*net.TCPConn).SetLinger(0)
		closeIt(conn)
		close(reset)
	})
	p := newPoller(t)
	defer p.Close()
	var got Outcome
	p.Start(time.Now(), polledOf(t, virtual.Checker{Check: virtual.TCPCheck{}, Target: at}, time.Second), func(o Outcome) { got = o })
	<-reset
	if p.Poll(time.Now().Add(time.Hour)); !got.OK {
		t.Errorf("%+v", got)
	}
}

// TestPollerMeetsItself: a socket that is connected to itself shows no server.
func TestPollerMeetsItself(t *testing.T) {
	at := port.Hold(t, "127.0.0.1")
	self := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.2"), at.Port())
	if got := attempt(t, virtual.Checker{Check: virtual.TCPCheck{}, Target: self, Bind: self}); got.OK || got.Unknown {
		t.Errorf("%+v", got)
	}
}

// TestPollerLeavesNothing cancels attempts that wait for an answer. Each has one outcome, and no socket or coroutine stays.
func TestPollerLeavesNothing(t *testing.T) {
	const attempts = 2 * mostTalkers
	asked := make(chan struct{}, attempts)
	silent := polledOf(t, answering(t, func(conn net.Conn) { asked <- struct{}{}; staySilent(conn) }), time.Hour)
	open := func() int { all, _ := os.ReadDir("/proc/self/fd"); return len(all) }
	files, goroutines, ended := open(), runtime.NumGoroutine(), 0
	p := newPoller(t)
	var last *Attempt
	for range attempts {
		last = p.Start(time.Now(), silent, func(Outcome) { ended++ })
	}
	await.That(t, "all have asked", func() bool {
		p.Poll(time.Now())
		return await.Seen(t, len(asked)) == attempts
	})
	p.Cancel(last)
	if p.Cancel(last); ended != 1 {
		t.Errorf("one attempt was cancelled, and %d have ended", ended)
	}
	if p.Close(); ended != attempts {
		t.Errorf("%d of %d attempts have ended", ended, attempts)
	}
	await.That(t, "nothing is left", func() bool {
		return await.Seen(t, open()) <= files && await.Seen(t, runtime.NumGoroutine()) <= goroutines
	})
}

// A server cannot fill the log and the status with its answer.
func TestLongAnswerIsCut(t *testing.T) {
	c := answering(t, func(conn net.Conn) {
		_, _ = io.WriteString(conn, "HTTP/1.0 500 "+strings.Repeat("x", 100_000)+"\r\n\r\n")
	})
	got := poll(t, polledOf(t, c, time.Minute))[0]
	if got.OK || !strings.Contains(got.Why, "status 500") || len(got.Why) > 2*longestWhy {
		t.Errorf("passed: %t, with a reason of %d bytes: %.80s", got.OK, len(got.Why), got.Why)
	}
}
