package mesh

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	rawlink "github.com/mdlayher/packet"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
)

// tape records the UDP packets to a host on the switch, and replays them.
type tape struct {
	conn *rawlink.Conn
	mu   sync.Mutex // guards all below
	on   bool
	said [][]byte
}

func record(t *testing.T, h *labHost) *tape {
	t.Helper()
	cable, err := net.InterfaceByName("v" + h.pid())
	if err != nil {
		t.Fatal(err)
	}
	p := &tape{on: true}
	if p.conn, err = rawlink.Listen(cable, rawlink.Raw, syscall.ETH_P_ALL, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.conn.Close() })
	go func() {
		const udp, toPort = 14 + 9, 14 + 20 + 2
		for buf := make([]byte, 1<<16); ; {
			n, _, err := p.conn.ReadFrom(buf)
			if err != nil {
				return
			}
			b := slices.Clone(buf[:n])
			if n < 14+28 || b[udp] != syscall.IPPROTO_UDP || b[toPort] != meshPort>>8 || b[toPort+1] != meshPort&0xff ||
				netip.AddrFrom4([4]byte(b[30:34])) != h.addr {
				continue
			}
			b[toPort+4], b[toPort+5] = 0, 0 // no checksum: the network card was supposed to compute it
			p.mu.Lock()
			if p.on {
				p.said = append(p.said, b)
			}
			p.mu.Unlock()
		}
	}()
	return p
}

func (p *tape) stop() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.on = false
	return len(p.said)
}

// play sends the host everything that was recorded, and waits until the host has rejected it.
func (p *tape) play(t *testing.T, h *labHost) {
	t.Helper()
	refused := func() uint64 { return h.do(t, order{Counts: true}).Counts.Unproven }
	before := refused()
	for i, b := range p.said {
		if _, err := p.conn.WriteTo(b, &rawlink.Addr{HardwareAddr: b[:6]}); err != nil {
			t.Fatal(err)
		}
		if i%50 == 49 { // packets that arrive faster than they are read are lost
			pass(time.Millisecond)
		}
	}
	await.That(t, h.name+" has refused what was played", func() bool {
		return await.Seen(t, refused()-before) >= uint64(len(p.said))*9/10
	})
}

// Recorded traffic of the mesh is replayed to its members: after a member that has sent requests and reports
// has left and is dead for good, and after the other members, or all of them, were restarted. Nobody may
// believe that the dead member is alive, or that a live one is dead.
func TestWhatWasRecordedNeverCounts(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.boot(t, "lb01", "lb02", "w1")
		lb01, lb02, w1 := l.hosts["lb01"], l.hosts["lb02"], l.hosts["w1"]
		tapes := map[*labHost]*tape{lb02: record(t, lb02), w1: record(t, w1)}
		ask(t, lb01, lb02, 1, "", "w1")
		pass(2 * probeEvery) // to record some of everything
		restart(t, lb01)
		ask(t, lb01, lb02, 2, "", "w1")
		lb01.do(t, order{Stop: true})
		lb02.awaitEvent(t, 0, "lb01 leaves", alive("lb01", false))
		lb01.kill()
		for h, p := range tapes {
			if n := p.stop(); n < 25 {
				t.Fatalf("%d packets to %s recorded", n, h.name)
			}
		}
		pass(fresh.Limit + 100*time.Millisecond)

		for _, story := range []struct {
			name   string
			anew   []*labHost
			played []*labHost
		}{
			{"nobody was started anew", nil, []*labHost{lb02, w1}},
			{"lb02 was started anew", []*labHost{lb02}, []*labHost{lb02, w1}},
			{"both were started anew", []*labHost{lb02, w1}, []*labHost{lb02, w1}},
		} {
			for _, h := range story.anew {
				restart(t, h)
			}
			for _, h := range story.played {
				other := map[*labHost]*labHost{lb02: w1, w1: lb02}[h]
				mark := h.mark()
				h.awaitEvent(t, mark, h.name+" hears "+other.name, report(other.name, ""))
				mark = h.mark()
				tapes[h].play(t, h)
				h.awaitEvent(t, h.mark(), h.name+" still hears "+other.name, report(other.name, ""))
				for _, n := range h.since(mark) {
					if strings.Contains(about(n.Event), "lb01") || n.Event == (MemberChanged{other.name, false}) {
						t.Errorf("%s: what was played to %s brought %+v", story.name, h.name, n.Event)
					}
				}
			}
		}
	})
}

// restart stops the host's Mesh in order, and starts another one.
func restart(t *testing.T, h *labHost) {
	t.Helper()
	h.do(t, order{Stop: true})
	mark := h.mark()
	h.startMesh(t)
	for _, other := range h.lab.hosts {
		if other != h && other.cmd.ProcessState == nil {
			h.awaitEvent(t, mark, h.name+" hears "+other.name+" after its start", report(other.name, ""))
		}
	}
}

// about names the member that an event is about.
func about(e Event) string {
	switch e := e.(type) {
	case ReportSeen:
		return e.Report.Node
	case Asked:
		return e.Request.From
	case Answered:
		return e.Answer.From
	case MemberChanged:
		if e.Alive {
			return e.Name
		}
	case OtherCluster:
	}
	return ""
}

// A member that hears nobody cannot prove that it is sending now. With a third member that hears both, it can:
// see TestCutLinkIsSeenThrough.
func TestWordOfADeafMemberIsNotTaken(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.boot(t, "lb01", "lb02")
		lb01, lb02 := l.hosts["lb01"], l.hosts["lb02"]
		lb01.cut(t, lb02, false)
		await.That(t, "lb02 refuses what lb01 says", func() bool {
			return await.Seen(t, lb02.do(t, order{Counts: true}).Counts.Unproven) > 10
		})
		mark := lb02.mark()
		pass(time.Second)
		for _, n := range lb02.since(mark) {
			if about(n.Event) == "lb01" {
				t.Errorf("lb02 has %+v of the deaf lb01", n.Event)
			}
		}
		healed := lb01.heal(t)
		heard := lb02.awaitEvent(t, mark, "lb01 again", report("lb01", ""))
		t.Logf("heal to the first report: %v", heard.At.Sub(healed.At))
	})
}

func TestDoubtIsToldOnce(t *testing.T) {
	p, start, told := &peer{}, boottime.Now(), 0
	say := func(ms int, proven bool) {
		if p.doubt(proven, start.Add(time.Duration(ms)*time.Millisecond)) {
			told++
		}
	}
	for ms := 0; ms < 2900; ms += 100 {
		say(ms, false)
	}
	if say(2950, true); told != 0 {
		t.Error("told although it was short")
	}
	for ms := 3000; ms < 60_000; ms += 100 {
		say(ms, false)
	}
	if told != 1 {
		t.Errorf("told %d times, want once", told)
	}
}

// A worker that replaces a killed one releases the claims of that one in its first messages. They must arrive
// although the others do not know the new run yet, and must not wait for the next report.
func TestFirstWordsOfARunArrive(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	lb02 := start(t, configOf(peers, 1))
	publish(t, lb02, 1)
	prompt := 0
	for id := range uint64(10) {
		lb01 := start(t, configOf(peers, 0))
		mark, asked := lb02.mark(), uint64(0)
		await.That(t, "lb01 is up", func() bool {
			lb01.Ask(arbiter.Request{ID: 1, Kind: arbiter.RequestReleased, To: "lb02", Claim: "VI_1"})
			asked++
			return await.Seen(t, lb01.Counts().Unsent) < asked
		})
		began := time.Now()
		lb02.await(t, mark, "the first word", func(e Event) bool { _, ok := e.(Asked); return ok })
		if time.Since(began) < defaultInterval/2 {
			prompt++
		}
		lb01.end(t)
		count := 0
		for _, e := range lb02.since(mark) {
			if _, ok := e.(Asked); ok {
				count++
			}
		}
		if count != 1 {
			t.Errorf("run %d: its first word came %d times", id, count)
		}
	}
	if prompt < 5 { // a busy machine may delay some
		t.Errorf("the first word of only %d runs in 10 did not wait for the next report", prompt)
	}
}

// The same over TCP, with what a member has sent to a previous run of another one.
func TestRecordedStreamIsRefused(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	lb01, first := start(t, configOf(peers, 0)), start(t, configOf(peers, 1))
	publish(t, lb01, 1)
	first.await(t, 0, "lb01", report("lb01", ""))
	first.await(t, 0, "lb01 alive", alive("lb01", true))
	old := lb01.envelop(lb01.peer("lb02"), word, encode(message{kind: kindReports, From: "lb01", Reports: []passedOn{
		{Report: arbiter.Report{Node: "lb01", Incarnation: 666}},
	}}))
	play := func() {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: peers[0].Addr.AsSlice()}}
		conn, err := d.DialContext(t.Context(), "tcp", first.cfg.Bind.String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := writeEnvelope(conn, old); err != nil {
			t.Fatal(err)
		}
	}
	is666 := func(e Event) bool {
		s, ok := e.(ReportSeen)
		return ok && s.Report.Incarnation == 666
	}
	play()
	first.await(t, 0, "what is said now", is666)
	first.end(t)
	second := start(t, configOf(peers, 1))
	second.await(t, 0, "lb01", report("lb01", ""))
	before := second.Counts().Unproven
	play()
	await.That(t, "the recorded stream is refused", func() bool { return await.Seen(t, second.Counts().Unproven) > before })
	if slices.ContainsFunc(second.since(0), is666) {
		t.Error("a recorded stream brought a report")
	}
}
