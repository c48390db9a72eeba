package mesh

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
)

// longReport returns a report that does not fit into a packet.
func longReport(incarnation uint64, claims int) *arbiter.Report {
	r := &arbiter.Report{Incarnation: incarnation, Mode: arbiter.ModeVeto, Blocked: strings.Repeat("b", maxWhy)}
	for i := range claims {
		r.Claims = append(r.Claims, arbiter.ClaimReport{Claim: fmt.Sprint("VI_", i), Barred: strings.Repeat("x", maxWhy/2)})
	}
	return r
}

// awaitLongReport waits until the host has a whole report of another one, directly.
func (h *labHost) awaitLongReport(t *testing.T, mark int, from string, want *arbiter.Report) {
	t.Helper()
	h.awaitEvent(t, mark, fmt.Sprintf("%s has the %d claims of %s", h.name, len(want.Claims), from), func(e Event) bool {
		seen, is := e.(ReportSeen)
		return is && report(from, "")(e) && seen.Report.Incarnation == want.Incarnation && slices.Equal(seen.Report.Claims, want.Claims)
	})
}

func TestLongMessagesArriveWhileTCPIsDropped(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) { longMessagesArrive(t, l, "drop") })
}

func TestLongMessagesArriveWhileTCPIsRejected(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) { longMessagesArrive(t, l, "reject with tcp reset") })
}

func longMessagesArrive(t *testing.T, l *lab, verdict string) {
	t.Helper()
	l.boot(t, "lb01", "lb02")
	lb01, lb02 := l.hosts["lb01"], l.hosts["lb02"]
	wall := fmt.Sprintf("nft 'table inet wall { chain in { type filter hook input priority 0; tcp dport %d %s; }; }'", meshPort, verdict)
	lb01.do(t, order{Shell: wall})
	lb02.do(t, order{Shell: wall})
	exchange := func(r *arbiter.Report, meanwhile func()) {
		t.Helper()
		mark1, mark2 := lb01.mark(), lb02.mark()
		lb01.do(t, order{Publish: r})
		lb02.do(t, order{Publish: r})
		meanwhile()
		lb01.awaitLongReport(t, mark1, "lb02", r)
		lb02.awaitLongReport(t, mark2, "lb01", r)
	}
	exchange(longReport(2, 4), func() {})
	exchange(longReport(3, maxClaims), func() {})

	mark := lb02.mark()
	has := strings.Repeat("10.0.0.100 ", 1000)
	lb01.do(t, order{Ask: &arbiter.Request{ID: 1, Kind: arbiter.RequestPromise, To: "lb02", Claim: "VI_1", Has: has}})
	lb02.awaitEvent(t, mark, "a long request", func(e Event) bool {
		asked, is := e.(Asked)
		return is && asked.Request.Has == has
	})

	// After a long cut, neither member can prove a message, and neither has a short one to send.
	lb01.cut(t, lb02, true)
	exchange(longReport(4, 5), func() {
		pass(2 * fresh.Limit)
		lb01.heal(t)
	})
}

// Packets to a host that is off would wait in the socket that the votes use, too.
func TestASilentPeerGetsOnlyASinglePiece(t *testing.T) {
	m, err := New(configOf(loopbackPeers(t, "lb01", "lb02"), 0))
	if err != nil {
		t.Fatal(err)
	}
	m.members = newTransport(m)
	p := m.peer("lb02")
	p.connecting.failed = true
	attempts := func() uint64 { // the port is not open, so each packet is counted as unsent
		before := m.counts.unsent.Load()
		m.mu.Lock()
		m.startPieces(p, nil, fresh.Proof{}, [][]byte{make([]byte, 40*pieceData)})
		m.mu.Unlock()
		m.work.Wait()
		return m.counts.unsent.Load() - before
	}
	if got := attempts(); got != 1 {
		t.Errorf("a silent peer gets %d pieces, want 1", got)
	}
	p.ways.configured = boottime.Now().Add(time.Hour)
	if got := attempts(); got != 40 {
		t.Errorf("a peer that is heard gets %d pieces, want 40", got)
	}
}

func TestPiecesArePutTogetherInAnyOrder(t *testing.T) {
	const seed = 1
	random := rand.New(rand.NewPCG(seed, seed)) //nolint:gosec // a test
	for _, length := range []int{maxPacket + 1, 2 * pieceData, 2*pieceData + 1, maxMessage} {
		message := make([]byte, length)
		for i := range message {
			message[i] = byte(random.UintN(256)) //nolint:gosec // less than 256
		}
		pieces := split(7, message)
		random.Shuffle(len(pieces), func(i, j int) { pieces[i], pieces[j] = pieces[j], pieces[i] })
		last := envelope{contents: piece, body: pieces[0]}
		var all incomplete
		early := func(e envelope, by kindOfPath) {
			if whole, valid := all.add(e, by); whole != nil || !valid {
				t.Fatalf("seed %d, %d bytes: a message of %d bytes before the last piece; valid: %t", seed, length, len(whole), valid)
			}
		}
		for _, body := range pieces[1:] {
			early(envelope{contents: piece, body: body}, configured)
			early(envelope{contents: piece, body: body}, configured) // a duplicate
		}
		early(last, added)
		early(envelope{piece, fresh.Proof{Made: fresh.Stamp{Run: 1}}, last.body}, configured)
		if whole, _ := all.add(last, configured); !bytes.Equal(whole, message) {
			t.Errorf("seed %d, %d bytes: the pieces give a different message, of %d bytes", seed, length, len(whole))
		}
	}
}

func FuzzPieces(f *testing.F) {
	pieces := split(1, make([]byte, maxPacket+1))
	f.Add(pieces[0], pieces[1])
	f.Add([]byte("12345678\x00\x02\x00\x02x"), []byte("12345678\x00\x00\xff\xffx"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var all incomplete
		for run := range uint64(2 * maxIncomplete) {
			for _, body := range [][]byte{first, second} {
				whole, _ := all.add(envelope{piece, fresh.Proof{Made: fresh.Stamp{Run: run}}, body}, configured)
				if len(whole) > len(first)+len(second) || len(all) > maxIncomplete {
					t.Fatalf("a message of %d bytes, and %d incomplete ones", len(whole), len(all))
				}
			}
		}
	})
}
