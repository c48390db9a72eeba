package mesh

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
)

func FuzzDelta(f *testing.F) {
	f.Add([]byte(`{"seq":119}`), []byte(`{"seq":120}`))
	f.Add([]byte("short"), []byte{0, 5, 'x'})
	f.Add([]byte("short"), []byte{0, 1})
	f.Fuzz(func(t *testing.T, first, next []byte) {
		if len(first) == 0 || len(first) > maxPacket {
			return
		}
		b := newBase(first)
		changes := b.delta(next)
		if changes != nil && !bytes.Equal(b.apply(changes), next) {
			t.Errorf("%q has become %q", next, b.apply(changes))
		}
		if other := newBase(append(first, 0)); other.apply(changes) != nil {
			t.Error("the delta fits another base")
		}
		if got := b.apply(append(b.delta(first), next...)); got != nil && len(got) != len(first) {
			t.Errorf("garbage has made %q of %q", got, first)
		}
	})
}

// shortPacketsIn counts the packets that arrive during the window and are too short for a whole report.
func (h *labHost) shortPacketsIn(t *testing.T, window time.Duration) (count int) {
	t.Helper()
	const ipAndEnvelope = 130
	rule := fmt.Sprintf("udp length < %d counter", ipAndEnvelope+maxChanges*changeBytes/2)
	h.do(t, order{Shell: "nft 'table ip short { chain in { type filter hook input priority 0; " + rule + "; }; }'"})
	pass(window)
	listed, err := exec.CommandContext(t.Context(), "nsenter", "-n", "-t", h.pid(), "nft", "list table ip short").CombinedOutput()
	if err != nil {
		t.Fatalf("read the counter: %v: %s", err, listed)
	}
	h.do(t, order{Shell: "nft delete table ip short"})
	_, counter, _ := strings.Cut(string(listed), "packets ")
	if _, err := fmt.Sscan(counter, &count); err != nil {
		t.Fatalf("find the counter: %v: %s", err, listed)
	}
	return count
}

// A calm cluster passes nothing on, and sends only deltas. A link that breaks then is bridged before anybody counts as dead.
//
// A report that is 0.1 s late makes the members pass reports on for the next 10 s, and the repetition of a report that was published only
// once is usually that late. So the test skips those 10 s before each attempt. It has the machine to itself, because other heavy tests
// would delay further reports.
func TestCalmClusterSendsLittle(t *testing.T) {
	inLabOfClass(t, load.Exclusive, func(t *testing.T, l *lab) {
		l.boot(t, "lb01", "lb02", "w1")
		for _, h := range l.hosts {
			calm := arbiter.Report{Incarnation: 9, Mode: arbiter.ModeLease, Wait: 3 * time.Second, Witness: h.name == "w1"}
			h.do(t, order{Publish: &calm})
		}
		lb01, lb02 := l.hosts["lb01"], l.hosts["lb02"]
		// In 3 s the two peers send 30 reports. They send whole reports just after a change, and while an answer is overdue.
		// So each attempt counts afresh, and the test waits for 3 s in which the cluster is calm.
		var mark int
		await.That(t, "lb02 gets the reports of lb01 only directly, and most reports as deltas", func() bool {
			for _, h := range l.hosts {
				h.do(t, order{Outwait: true})
			}
			mark = lb02.mark()
			short := lb02.shortPacketsIn(t, 3*time.Second)
			_, relayed := longestGap(lb02.since(mark), "lb01", "w1")
			_, direct := longestGap(lb02.since(mark), "lb01", "")
			return await.Seen(t, relayed) == 0 && await.Seen(t, direct) > 10 && await.Seen(t, short) > 20
		})

		lb02.cut(t, lb01, true)
		lb02.awaitEvent(t, mark, "w1 passes the reports on", report("lb01", "w1"))
		for _, n := range lb02.since(mark) {
			if n.Event != nil && alive("lb01", false)(n.Event) {
				t.Error("lb01 has counted as dead")
			}
		}
	})
}
