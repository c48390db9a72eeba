package mesh

import (
	"bytes"

	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
)

// A holder of a thousand claims asks for as many promises in one instant. Requests and answers that wait to be sent to the same
// peer share packets; none waits for another. An older release would ignore such a bundle. So a member says with its reports that it
// reads them, and that counts only for the run that has said it.

// between separates the messages of a bundle. JSON has it only escaped.
const between = '\n'

// parcel has the messages for a peer that are about to be sent in one packet. Only sendLoop uses it.
type parcel struct {
	body  []byte
	count int
	proof fresh.Proof // made before the age of any of the messages was taken
	open  bool        // further messages may be added
	also  *addedPath
}

// post puts a letter into its peer's parcel, or sends it by itself if it is too long. The caller has to call flush.
func (m *Mesh) post(l letter) {
	if m.inVain(l) {
		m.counts.unsent.Add(1)
		return
	}
	p, also := l.to, m.detour(l)
	m.mu.Lock()
	proof := m.book.Prove(p.Name, boottime.Now())
	reads := p.bundles != 0 && p.bundles == proof.Echo.Run // any other run drops the packet as unproven
	m.mu.Unlock()
	l.msg.Age = fresh.Age(l.said, boottime.Now())
	b := encode(l.msg)
	switch q := &p.parcel; {
	case len(b) > maxPacket:
		m.sendLong(p, also, [][]byte{b}, maxLetters)
	case q.open && q.also == also && len(q.body)+1+len(b) <= maxPacket:
		q.body, q.count = append(append(q.body, between), b...), q.count+1
	default:
		m.flush(p)
		*q = parcel{body: b, count: 1, proof: proof, open: reads, also: also}
	}
}

// flush sends a peer's parcel, if there is one.
func (m *Mesh) flush(p *peer) {
	q, what := p.parcel, word
	if p.parcel = (parcel{}); q.count == 0 {
		return
	}
	if q.count > 1 {
		what = bundle
	}
	m.sendPacket(p, q.also, m.seal.close(envelope{what, q.proof, q.body}))
}

// receiveBundle handles each message of a proven bundle.
func (m *Mesh) receiveBundle(from *peer, e envelope, v fresh.Verdict, by kindOfPath) {
	for b := range bytes.SplitSeq(e.body, []byte{between}) {
		m.receive(from, envelope{word, e.proof, b}, v, by)
	}
}
