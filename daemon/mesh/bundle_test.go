package mesh

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/urgent"
)

// The requests of one instant share packets, but only for a run that has said that it reads them.
func TestOnlyWhoReadsBundlesGetsThem(t *testing.T) {
	const requests = 60
	for name, c := range map[string]struct {
		says    bool
		runs    uint64 // after the one that has reported
		bundled bool
	}{"this release": {true, 0, true}, "an older one": {false, 0, false}, "it has gone back": {true, 1, false}} {
		t.Run(name, func(t *testing.T) {
			peers := loopbackPeers(t, "lb01", "lb02")
			conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(peers[1].Addr, meshPort)))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			m, err := New(configOf(peers, 0))
			if err != nil {
				t.Fatal(err)
			}
			if m.port.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(m.cfg.Bind)); err != nil {
				t.Fatal(err)
			}
			defer m.port.udp.Close()
			m.port.out = urgent.NewSender(m.port.udp)
			close(m.port.up)
			p, now := m.peer("lb02"), boottime.Now()
			m.receiveReports(p, message{Bundles: c.says}, fresh.Stamp{Run: 5}, fresh.Verdict{})
			m.book.Relayed("lb02", fresh.Stamp{Run: 5 + c.runs}, fresh.Verdict{Proven: true, Said: now}, 0, now)
			for id := range uint64(requests) {
				m.unsent <- &letter{to: p, said: now, msg: message{kind: kindRequest, From: "lb01", Request: &arbiter.Request{ID: id}}}
			}
			go m.sendLoop(t.Context())
			packets, buf := 0, make([]byte, 1<<16)
			for got := 0; got < requests; packets++ {
				_ = conn.SetDeadline(time.Now().Add(patience))
				n, err := conn.Read(buf)
				if err != nil {
					t.Fatal(err)
				}
				_, _, sealed, _ := readAddress(buf[:n])
				e, err := m.seal.open(sealed)
				if err != nil || len(e.body) > maxPacket || e.contents != word && !c.bundled {
					t.Fatalf("%d bytes of the kind %c: %v", len(e.body), e.contents, err)
				}
				got += 1 + bytes.Count(e.body, []byte{between})
			}
			if c.bundled && packets > requests/4 {
				t.Errorf("%d packets for %d requests", packets, requests)
			}
		})
	}
}

func TestAThousandRequestsOfOneInstantArrive(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02", "w1") // the witness is silent
	lb01, lb02 := start(t, configOf(peers, 0)), start(t, configOf(peers, 1))
	publish(t, lb01, 1)
	publish(t, lb02, 1)
	lb01.await(t, 0, "a report", report("lb02", ""))
	lb02.await(t, 0, "a report", report("lb01", ""))
	for id := range uint64(maxClaims) {
		lb01.Ask(arbiter.Request{ID: id, Kind: arbiter.RequestHolds, To: "lb02", Claim: fmt.Sprint("VI_", id)})
	}
	asked := 0
	lb02.await(t, 0, "all requests", func(e Event) bool {
		if _, is := e.(Asked); is {
			asked++
		}
		return asked == maxClaims
	})
}
