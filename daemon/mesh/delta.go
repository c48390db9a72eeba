package mesh

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
)

// While nothing happens, a packet of reports differs from the one before in a few digits. So a member keeps the last whole packet of
// each peer as a base, and names it in its own messages. While it names the last one that was sent to it, it gets only a delta:
//
//	id of the base            8 bytes
//	for each byte that differs: its offset in 2 bytes, and its value
//
// Each delta refers to the base, never to another delta, so a lost one costs nothing more. Earlier releases name no base.
const (
	baseIDBytes = 8
	changeBytes = 3
	maxChanges  = 32 // with more, the packet is sent whole and becomes the base
)

// baseID identifies a base; 0: there is none.
type baseID uint64

// base is a whole packet of reports.
type base struct {
	id   baseID
	body []byte
}

func newBase(body []byte) base {
	hash := fnv.New64a()
	_, _ = hash.Write(body) // a hash never fails
	const nineteenDigits = 1 << 62
	id := nineteenDigits + hash.Sum64()%nineteenDigits // a message that names another base keeps its length
	return base{id: baseID(id), body: slices.Clone(body)}
}

// delta returns how a packet differs from the base; nil: too much.
func (b base) delta(body []byte) []byte {
	if len(body) != len(b.body) {
		return nil
	}
	changes := binary.BigEndian.AppendUint64(nil, uint64(b.id))
	for i, value := range body {
		if value != b.body[i] {
			changes = binary.BigEndian.AppendUint16(changes, uint16(i)) //nolint:gosec // a packet is shorter
			changes = append(changes, value)
		}
	}
	if len(changes) > baseIDBytes+maxChanges*changeBytes {
		return nil
	}
	return changes
}

// apply returns the packet that a delta stands for; nil: the delta is malformed, or refers to another base.
func (b base) apply(changes []byte) []byte {
	if len(changes) < baseIDBytes || baseID(binary.BigEndian.Uint64(changes)) != b.id {
		return nil
	}
	body := slices.Clone(b.body)
	for change := range slices.Chunk(changes[baseIDBytes:], changeBytes) {
		if len(change) < changeBytes {
			return nil
		}
		offset := int(binary.BigEndian.Uint16(change))
		if offset >= len(body) {
			return nil
		}
		body[offset] = change[2]
	}
	return body
}

// bases are those of the link to one peer.
type bases struct {
	sent     base
	named    baseID // by the peer's last message
	received base
}

// shorten returns a packet of reports as it is sent to a peer. It stays whole unless the link is known to work.
func (m *Mesh) shorten(p *peer, detour *addedPath, body []byte) (contents, []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	works := detour == nil && !m.overdue(p, boottime.Now())
	if works && p.bases.named == p.bases.sent.id {
		if changes := p.bases.sent.delta(body); changes != nil {
			return delta, changes
		}
	}
	p.bases.sent = newBase(body)
	return word, body
}

// receiveDelta handles the packet that a delta stands for.
func (m *Mesh) receiveDelta(from *peer, e envelope, v fresh.Verdict, by kindOfPath) {
	m.mu.Lock()
	e.body = from.bases.received.apply(e.body)
	m.mu.Unlock()
	if e.body != nil { // else it counts as lost: this member names another base, so the next packet is whole
		m.receive(from, e, v, by)
	}
}

// keepBase keeps a message of reports that has come whole and in a packet.
func (m *Mesh) keepBase(from *peer, e envelope) {
	if e.contents == word && len(e.body) <= maxPacket {
		m.mu.Lock()
		defer m.mu.Unlock()
		from.bases.received = newBase(e.body)
	}
}
