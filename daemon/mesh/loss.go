package mesh

import (
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node/loss"
)

// The packets of reports also measure the packet loss between the members. Package node/loss has the method.

// LossVerdict returns whether this member's own port seems to lose packets.
func (m *Mesh) LossVerdict() loss.Verdict {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.losses.Judge(now)
}

// LossTotals returns the counts of the packets of reports that a peer has sent to this member's configured address.
func (m *Mesh) LossTotals(peer string) loss.Totals {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.losses.Totals(peer)
}

// countPacket passes the head of a peer's message of reports to the meter. A long message does not count, because TCP has repeated what was
// lost of it. Nor does one that has come by an added path.
func (m *Mesh) countPacket(from *peer, e envelope, head loss.Head, by kindOfPath) {
	if by != configured || len(e.body) > maxPacket {
		return
	}
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.has(from) {
		m.losses.Receive(now, from.Name, e.proof.Made.Run, head)
	}
}

// usedNumber notes that a packet with the number from the meter is about to be sent to a peer.
//
// A peer that this member has not heard for a while rejects the packets that reach it, because they fail the replay check. The network
// has not lost those packets, so they use up no number, and the peer sees no gap for them. An interruption of both directions still
// makes its gap, because its first packets are numbered.
func (m *Mesh) usedNumber(to *peer) {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.book.CanProve(to.Name, now) {
		m.losses.Sent(to.Name)
	}
}
