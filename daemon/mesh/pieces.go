package mesh

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
)

// A message that is too long for a packet travels by TCP. A firewall may let only UDP through, and nothing would show that until a report
// grows, which it does when its node has a problem. The node would then seem to be dead. So while connections to a peer fail, a long
// message is also sent by UDP, in pieces:
//
//	id of the message         8 bytes, random
//	index of the piece        2 bytes
//	number of pieces          2 bytes
//	a part of the message
//
// All pieces have the message's proof, so it counts as no newer than it is. A lost piece is not repeated: as with a lost packet, the
// next report or the next copy of the request replaces the message. Releases up to 0.7.0 ignore pieces.
const (
	pieceHead = 8 + 2 + 2
	pieceData = 1024 // with all headers, a piece fits the smallest MTU of IPv6
	maxPieces = maxMessage / pieceData

	// A report of a thousand claims has hundreds of pieces, which would overflow the receiver's socket if they came at once.
	pieceBurst = 16
	piecePause = 2 * time.Millisecond

	// maxIncomplete is how many messages of a peer may be waiting for pieces. A further one replaces the oldest.
	maxIncomplete = 2 * maxLetters

	// connectsWithin is for how long an attempt to connect may be unanswered before pieces are sent. A firewall that drops packets gives no
	// error, and the timeout of a connection is as long as the silence after which a member counts as dead.
	connectsWithin = 250 * time.Millisecond

	// closedAfter is for how long connections to a peer that is heard have to fail before that is logged.
	closedAfter = 5 * time.Second
)

// connecting is how the attempts to connect to a peer have gone. Guarded by Mesh.mu.
type connecting struct {
	since  time.Time // when the first attempt after the last success began; zero: the last one has succeeded
	failed bool      // an attempt has failed since then
	logged bool
	hailed time.Time // when a single piece was last sent, because the peer was not heard
}

// begin notes that an attempt begins.
func (c *connecting) begin(now time.Time) {
	if c.since.IsZero() {
		c.since = now
	}
}

// inDoubt reports whether TCP may not reach the peer.
func (c *connecting) inDoubt(now time.Time) bool {
	return c.failed || (!c.since.IsZero() && now.Sub(c.since) > connectsWithin)
}

// connected notes the result of an attempt to connect to a peer, and logs it if only TCP is failing.
func (m *Mesh) connected(p *peer, err error) {
	now := boottime.Now()
	m.mu.Lock()
	c := &p.connecting
	if err == nil {
		*c = connecting{}
		m.mu.Unlock()
		return
	}
	c.begin(now)
	c.failed = true
	heardAllAlong := lately(p.heard, now) && now.Sub(p.ways.since) > closedAfter
	tell := heardAllAlong && now.Sub(c.since) > closedAfter && !c.logged
	c.logged = c.logged || tell
	m.mu.Unlock()
	if tell {
		m.cfg.Logger.Warn("a mesh peer is reachable by UDP, but not by TCP; open mesh_port for TCP on all members, "+
			"or they cannot share their history of events", "peer", p.Name, "port", p.to.Port(), "err", err)
	}
}

// startPieces begins to send a peer messages in pieces, and reports whether it has. The caller holds Mesh.mu.
//
// Packets to a host that is off wait in the kernel for its MAC address, and many of them would fill the socket that the votes use, too. So
// only a path by which the peer is heard gets whole messages. The configured path gets a single piece now and then even if it is silent,
// because two members that have only long reports would otherwise never hear each other again.
func (m *Mesh) startPieces(p *peer, detour *addedPath, proof fresh.Proof, messages [][]byte) bool {
	now := boottime.Now()
	c := &p.connecting
	if !c.failed && len(messages[0]) > pieceBurst*pieceData {
		return false // the peer may only be far away or busy, and would get all that twice
	}
	send := func(packet []byte) { m.sendPacket(p, detour, packet) }
	switch {
	case lately(p.ways.configured, now):
	case detour != nil:
		send = func(packet []byte) { detour.link.send(packet, detour.to) }
	case now.Sub(c.hailed) >= m.cfg.Interval:
		c.hailed = now
		first := split(randomNumber(), messages[0])[0]
		m.work.Go(func() { send(m.seal.close(envelope{piece, proof, first})) })
		return false
	default:
		return false
	}
	p.splitting++
	m.work.Go(func() {
		m.sendPieces(send, proof, messages)
		m.mu.Lock()
		defer m.mu.Unlock()
		p.splitting--
	})
	return true
}

// sendPieces passes the pieces of the messages to send, each in its envelope.
func (m *Mesh) sendPieces(send func(packet []byte), proof fresh.Proof, messages [][]byte) {
	for _, b := range messages {
		for i, body := range split(randomNumber(), b) {
			if i > 0 && i%pieceBurst == 0 && !wait.Pause(m.members.ctx, piecePause) {
				return
			}
			send(m.seal.close(envelope{piece, proof, body}))
		}
	}
}

// split returns the pieces of a message.
func split(id uint64, message []byte) (pieces [][]byte) {
	count := (len(message) + pieceData - 1) / pieceData
	for part := range slices.Chunk(message, pieceData) {
		head := binary.BigEndian.AppendUint64(nil, id)
		head = binary.BigEndian.AppendUint16(head, uint16(len(pieces))) //nolint:gosec // a message has at most maxPieces
		head = binary.BigEndian.AppendUint16(head, uint16(count))       //nolint:gosec // as above
		pieces = append(pieces, append(head, part...))
	}
	return pieces
}

// receivePiece handles a proven piece, and the message if that is complete now.
func (m *Mesh) receivePiece(from *peer, e envelope, v fresh.Verdict, by kindOfPath) {
	m.mu.Lock()
	whole, valid := from.incomplete.add(e, by)
	m.mu.Unlock()
	if !valid {
		m.counts.malformed.Add(1)
	} else if whole != nil {
		m.receive(from, envelope{word, e.proof, whole}, v, by)
	}
}

// messageKey tells which pieces belong together. Those that have come by different kinds of path do not, because an added path may not
// carry every message.
type messageKey struct {
	id    uint64
	count int
	proof fresh.Proof
	by    kindOfPath
}

// partial is a message of which some pieces have arrived.
type partial struct {
	key     messageKey
	parts   [][]byte
	arrived int
}

// incomplete has a peer's messages that are waiting for pieces, the oldest first. Guarded by Mesh.mu.
type incomplete []*partial

// add stores a piece, and returns the message if it is complete now. valid is false if the piece is malformed.
func (all *incomplete) add(e envelope, by kindOfPath) (whole []byte, valid bool) {
	if len(e.body) <= pieceHead || len(e.body) > pieceHead+pieceData {
		return nil, false
	}
	index := int(binary.BigEndian.Uint16(e.body[8:]))
	key := messageKey{id: binary.BigEndian.Uint64(e.body), count: int(binary.BigEndian.Uint16(e.body[10:])), proof: e.proof, by: by}
	if index >= key.count || key.count > maxPieces {
		return nil, false
	}
	i := slices.IndexFunc(*all, func(p *partial) bool { return p.key == key })
	if i < 0 {
		if len(*all) == maxIncomplete {
			*all = slices.Delete(*all, 0, 1)
		}
		i = len(*all)
		*all = append(*all, &partial{key: key, parts: make([][]byte, key.count)})
	}
	message := (*all)[i]
	if message.parts[index] == nil {
		message.parts[index] = bytes.Clone(e.body[pieceHead:])
		message.arrived++
	}
	if message.arrived < key.count {
		return nil, true
	}
	*all = slices.Delete(*all, i, i+1)
	return slices.Concat(message.parts...), true
}
