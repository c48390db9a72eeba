package sim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
)

// stranger is somebody on the link who has no key. Strangers can record packets and send them again, at any time and to
// anybody. They can also send adverts of their own.
type stranger struct {
	tape    []packet
	forges  int           // numbers the forgeries; a new one ends the previous one
	counts  time.Duration // until then forged adverts count, where adverts count
	sources []string      // the source addresses of the forged adverts
}

// maxTape is how many packets a stranger keeps, old and new ones.
const maxTape = 256

// record gives the stranger some of the packets. Requests and answers are recorded more often than reports.
func (w *World) record(p packet) {
	few := 32
	if p.report == nil {
		few = 4
	}
	switch s := &w.stranger; {
	case w.Rand.IntN(few) != 0:
	case len(s.tape) < maxTape:
		s.tape = append(s.tape, p)
	default:
		s.tape[w.Rand.IntN(maxTape)] = p
	}
}

// faultReplay sends recorded packets again.
func (w *World) faultReplay(*Host) { w.Replay(1+w.Rand.IntN(200), 1+w.spread(20*time.Second)) }

// Replay sends recorded packets again within a time, to their first receiver or to somebody else. They seem to come
// from their first sender.
func (w *World) Replay(packets int, within time.Duration) {
	tape := w.stranger.tape
	if len(tape) == 0 {
		return
	}
	w.note("a stranger sends %d recorded packets in %v", packets, within)
	for range packets {
		p := tape[w.Rand.IntN(len(tape))]
		if w.chance(4) {
			p.at = w.Rand.IntN(len(w.Hosts) + 1)
		}
		if p.at != p.by {
			w.fly(w.upTo(within), p)
		}
	}
}

// Forgery is a series of forged adverts for a claim.
type Forgery struct {
	Claim    int
	Priority uint8
	Interval time.Duration // the interval that the adverts name
	Source   netip.Addr    // where the adverts seem to come from
	Every    time.Duration // 0: there is only one advert
}

// faultForge makes a stranger send adverts, for a while or until the calm.
func (w *World) faultForge(*Host) {
	w.forge()
	if !w.chance(4) {
		w.during(w.spread(12*time.Second), func() { w.stranger.forges++ })
	}
}

// forge sends random adverts.
func (w *World) forge() {
	longest := 40950 * time.Millisecond
	if w.Shape.Mode == arbiter.ModeVRRP {
		longest = w.Shape.Advert // in mode vrrp one advert with a long interval makes everybody wait, as the RFC says
	}
	f := Forgery{
		Claim: w.Rand.IntN(len(w.Shape.Claims)), Priority: []uint8{0, 1, 145, 255}[w.Rand.IntN(4)],
		Interval: []time.Duration{10 * time.Millisecond, w.Shape.Advert, longest}[w.Rand.IntN(3)],
		Source:   netip.AddrFrom4([4]byte{10, 0, 0, byte(1 + w.Rand.IntN(254))}),
		Every:    50*time.Millisecond + w.upTo(time.Second),
	}
	if w.chance(2) {
		f.Source = w.Hosts[w.Rand.IntN(len(w.Hosts))].addr
	}
	if w.chance(4) {
		f.Every = 0
	}
	w.Forge(f)
}

// Forge sends the adverts to all hosts, until the next forgery starts or the calm comes.
func (w *World) Forge(f Forgery) {
	w.note("a stranger forges adverts: %+v", f)
	w.stranger.forges++
	this := w.stranger.forges
	w.stranger.sources = append(w.stranger.sources, f.Source.String())
	var send func()
	send = func() {
		if w.stranger.forges != this {
			return
		}
		w.stranger.counts = max(w.stranger.counts, w.Now+(downAdverts+1)*f.Interval)
		for i, vip := range w.Shape.addresses(f.Claim) {
			packet := vrrp.Packet{
				Version: vrrp.V3, VRID: vrid(f.Claim, i), Priority: f.Priority, Addresses: []netip.Addr{vip}, AdvertInterval: f.Interval,
			}
			for _, h := range w.Hosts {
				if h.addr != f.Source { // a host ignores adverts from its own address
					h.advert(node.Advert{Packet: packet, Source: f.Source})
				}
			}
		}
		if f.Every > 0 {
			w.After(f.Every, send)
		}
	}
	send()
}

// deceived reports whether nodes may believe forged adverts. A node with a new disk does not know that the others run
// solovip, so it may take the adverts for those of a keepalived. In mode lease the witness knows who runs solovip.
func (w *World) deceived() bool {
	return (w.Shape.Mode == arbiter.ModeVeto || w.Shape.Mode == arbiter.ModeQuorum) && w.Now < w.stranger.counts &&
		slices.ContainsFunc(w.Hosts, func(h *Host) bool { return h.disk.replaced })
}
