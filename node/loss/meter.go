package loss

import "time"

const (
	// window is for how long a gap counts.
	window = time.Minute
	// mostGaps limits the gaps that are kept for one peer. It is more than five reports a second can have in a window.
	mostGaps = 300
	// settleTime is for how long missing packets may still arrive out of order. All that goes missing in that time is one gap, because a
	// process that has been stalled reads a backlog of which only parts are still valid.
	settleTime = 100 * time.Millisecond
	// heardWithin is for how long a peer's counts are used after its last packet.
	heardWithin = 3 * time.Second
)

// Head is what a member adds to each packet of reports. The zero Head comes from a release that measures no loss.
type Head struct {
	Number uint64 `json:"n"`             // counts the packets to this receiver, from 1
	Gaps   uint16 `json:"you,omitempty"` // how many gaps the sender has lately seen in the receiver's packets
	// Others is one more than the gaps of the sender's best path to a member other than the receiver, or 0 if it has no such path.
	Others uint16 `json:"others,omitempty"`
}

// Totals counts a peer's packets since the meter was created.
type Totals struct {
	Received uint64
	Gaps     uint64 // several packets that are lost in a row make one gap, so an outage counts only once
}

// path is what this member knows about the way to one peer and back.
type path struct {
	sent   uint64 // the number of the last packet to the peer
	run    uint64 // identifies the peer's process, which starts its numbers anew
	latest Head   // of the peer's packet with the highest number
	heard  time.Time
	gaps   []time.Time // when gaps were noticed in the peer's packets, the oldest first
	totals Totals

	missing      uint64    // how many packets have been skipped within settleTime, and have not arrived since
	missingSince time.Time // when the first of them was skipped
}

// settle counts the missing packets as a gap once they are too late to have been overtaken.
func (p *path) settle(now time.Time) {
	if p.missing > 0 && now.Sub(p.missingSince) >= settleTime {
		p.missing = 0
		p.totals.Gaps++
		p.gaps = append(p.gaps[max(0, len(p.gaps)+1-mostGaps):], p.missingSince)
	}
}

func (p *path) isMeasured(now time.Time) bool {
	return !p.heard.IsZero() && now.Sub(p.heard) < heardWithin
}

// inboundGaps returns the gaps in the peer's packets within the window.
func (p *path) inboundGaps(now time.Time) int {
	p.settle(now)
	for len(p.gaps) > 0 && now.Sub(p.gaps[0]) >= window {
		p.gaps = p.gaps[1:]
	}
	return len(p.gaps)
}

// Meter measures the paths of one member. The zero Meter is ready to use. It is not safe for concurrent use.
type Meter struct {
	paths map[string]*path
	doubt doubt
}

func (m *Meter) pathTo(peer string) *path {
	if m.paths[peer] == nil {
		if m.paths == nil {
			m.paths = map[string]*path{}
		}
		m.paths[peer] = &path{}
	}
	return m.paths[peer]
}

// Next returns the head of the next packet to a peer. Call [Meter.Sent] if that packet is sent, and the peer can accept it.
func (m *Meter) Next(now time.Time, peer string) Head {
	p := m.pathTo(peer)
	head := Head{Number: p.sent + 1, Gaps: uint16(p.inboundGaps(now))}
	if best, found := m.bestPath(now, peer); found {
		head.Others = uint16(best + 1)
	}
	return head
}

// Sent uses up the number that [Meter.Next] has returned.
func (m *Meter) Sent(peer string) { m.pathTo(peer).sent++ }

// Receive takes the head of a packet that has come directly from a peer.
func (m *Meter) Receive(now time.Time, peer string, run uint64, head Head) {
	p := m.pathTo(peer)
	p.settle(now)
	switch {
	case head.Number == 0:
		return
	case run != p.run || p.latest.Number == 0: // the first packet of a process shows no gap
	case head.Number < p.latest.Number: // it has been overtaken
		p.missing -= min(p.missing, 1)
		return
	case head.Number == p.latest.Number: // the reports did not fit into one packet, or the peer expected them to be rejected
		return
	default:
		if p.missing == 0 {
			p.missingSince = now
		}
		p.missing += head.Number - p.latest.Number - 1
	}
	head.Gaps = min(head.Gaps, mostGaps)
	p.run = run
	p.latest = head
	p.heard = now
	p.totals.Received++
}

// Totals returns the counts of a peer's packets.
func (m *Meter) Totals(peer string) Totals {
	if p := m.paths[peer]; p != nil {
		return p.totals
	}
	return Totals{}
}

// Forget drops what is known about a peer that is no longer a member.
func (m *Meter) Forget(peer string) { delete(m.paths, peer) }

// bestPath returns the fewest gaps, in both directions together, of any measured path except the one to the named peer.
func (m *Meter) bestPath(now time.Time, except string) (gaps int, found bool) {
	for name, p := range m.paths {
		if name == except || !p.isMeasured(now) {
			continue
		}
		if both := p.inboundGaps(now) + int(p.latest.Gaps); !found || both < gaps {
			gaps = both
			found = true
		}
	}
	return gaps, found
}
