package mesh

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
)

// droppedFor is how long a dropped packet explains why its sender is not heard.
const droppedFor = 5 * time.Second

// dropped is what the packets that were dropped say about a peer.
type dropped struct {
	wrongKey   time.Time  // when the last one with this mesh's ID could not be opened
	former     netip.Addr // the address that the peer had before; it does not change
	fromFormer time.Time  // when the last one came from there
}

// describe adds the recent drops to the state of the peer.
func (d dropped) describe(member *Member, now time.Time) {
	recent := func(at time.Time) bool { return at.After(member.Heard) && now.Sub(at) <= droppedFor }
	member.WrongKey = recent(d.wrongKey)
	if recent(d.fromFormer) {
		member.StillAt = d.former
	}
}

// noteWrongKey notes a packet that no key opens. from is nil if no peer has its address.
func (m *Mesh) noteWrongKey(from *peer) {
	if from == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	from.dropped.wrongKey = boottime.Now()
}

// noteUnlisted notes a packet with the right key from an address that no peer has.
func (m *Mesh) noteUnlisted(addr netip.Addr) {
	moved := m.find(func(p *peer) bool { return p.dropped.former == addr })
	if moved == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	moved.dropped.fromFormer = boottime.Now()
}
