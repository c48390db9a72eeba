package mesh

import (
	"encoding/json"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
)

// Machines that were off for long may return with a list of members that has nobody in common with the present one. They are no
// peers of the present members, nor these of them, and each side would hold by its own list. So a node that hears such a machine
// advertise its own addresses knocks there, and the one with the older list gets the newer one:
//
//	epoch 1 ---- knock: epoch 1, nonce ----> epoch 7
//	        <--- knock: nonce, the list ----
//
// If two resets have given both lists the same epoch, the one that knocks gets the other's list too, and breaks the tie.
// One that has the older list and is knocked at knocks back. Only who has the key can take part. The nonce shows that a list was
// sent just now, so a recorded one does not count.
//
// A former member may have begun a cluster of its own, with other addresses and a higher epoch, and its list would put all members
// here out of work. An advert in its name can be forged. So each knock names the virtual address that it is about, and counts only
// where that address is configured.

// knockEvery is the shortest time between two knocks, and between two replies, whatever the address. Forged packets may name
// addresses that nobody has, and what waits for those fills the buffer of the socket.
const knockEvery = 100 * time.Millisecond

// knockAgain is the shortest time between two of them for one address, so that a flood from there leaves room for the others.
const knockAgain = 5 * knockEvery

// pace spaces out knocks, or replies.
type pace struct {
	last   time.Time
	recent map[netip.Addr]time.Time // those within knockAgain
}

// allows reports whether one may be sent to the address now. If so, it counts as sent.
func (p *pace) allows(now time.Time, addr netip.Addr) bool {
	if now.Sub(p.last) < knockEvery || now.Sub(p.recent[addr]) < knockAgain {
		return false
	}
	if p.recent == nil {
		p.recent = map[netip.Addr]time.Time{}
	}
	maps.DeleteFunc(p.recent, func(_ netip.Addr, at time.Time) bool { return now.Sub(at) >= knockAgain })
	p.last, p.recent[addr] = now, now
	return true
}

// knockBody is the contents of an envelope of the kind knock.
type knockBody struct {
	Nonce   uint64           `json:"nonce"`
	About   string           `json:"about"`             // see UseAddresses
	Epoch   uint64           `json:"epoch"`             // of the sender's list
	Members *arbiter.Members `json:"members,omitempty"` // only in a reply
}

// knocking is what a mesh remembers of knocks.
type knocking struct {
	mu      sync.Mutex      // guards the fields below
	list    arbiter.Members // see UseList
	nonce   uint64          // of the latest knocks
	made    time.Time       // when the nonce was made
	own     map[string]bool // see UseAddresses
	knocks  pace
	replies pace
}

// UseList sets the list of members that this member follows. If a machine that is no peer turns out to follow a newer one, that is
// delivered as an Answered about arbiter.AboutMembers, from nobody. Without a key, and in modes without an agreed list, it is not.
func (m *Mesh) UseList(list arbiter.Members) {
	if m.cfg.Keys.Seal == nil || list.Mode != arbiter.ModeLease && list.Mode != arbiter.ModeQuorum {
		list = arbiter.Members{}
	}
	m.knocking.mu.Lock()
	defer m.knocking.mu.Unlock()
	m.knocking.list = list
}

// UseAddresses sets what this member may hold, each in any words that all members use alike. Lists are compared only with machines
// that may hold one of these, too. The map must not be changed afterwards.
func (m *Mesh) UseAddresses(own map[string]bool) {
	m.knocking.mu.Lock()
	defer m.knocking.mu.Unlock()
	m.knocking.own = own
}

// Knock compares lists of members with the machine at an address, unless that is a peer. It may be called for each advert that comes
// from there. about returns what the advert is about, in the words of UseAddresses.
func (m *Mesh) Knock(addr netip.Addr, about func() string) {
	if m.peerAt(addr) == nil && addr != m.cfg.Bind.Addr() && addr.Is4() == m.cfg.Bind.Addr().Is4() && checkAddr(addr) == nil {
		m.knock(addr, about())
	}
}

func (m *Mesh) knock(addr netip.Addr, about string) {
	k, now := &m.knocking, boottime.Now()
	k.mu.Lock()
	if len(k.list.List) == 0 || !k.own[about] || !k.knocks.allows(now, addr) {
		k.mu.Unlock()
		return
	}
	if now.Sub(k.made) > fresh.Limit/2 {
		k.nonce, k.made = randomNumber(), now
	}
	body := knockBody{Nonce: k.nonce, About: about, Epoch: k.list.Epoch}
	k.mu.Unlock()
	m.sendKnock(addr, body)
}

// knocked handles a knock, or the reply to one.
func (m *Mesh) knocked(addr netip.Addr, text []byte) {
	var got knockBody
	if json.Unmarshal(text, &got) != nil || checkMembers(got.Members) != nil {
		m.counts.malformed.Add(1)
		return
	}
	k, now := &m.knocking, boottime.Now()
	k.mu.Lock()
	list, asked := k.list, got.Nonce == k.nonce && now.Sub(k.made) <= fresh.Limit
	replies := got.Members == nil && got.Epoch <= list.Epoch && k.own[got.About] && k.replies.allows(now, addr)
	k.mu.Unlock()
	switch {
	case got.Members != nil && asked:
		m.deliver(Answered{Answer: arbiter.Answer{To: m.cfg.Name, Claim: arbiter.AboutMembers, Members: got.Members}})
	case got.Members != nil:
		m.counts.unproven.Add(1)
	case replies:
		m.sendKnock(addr, knockBody{Nonce: got.Nonce, About: got.About, Epoch: list.Epoch, Members: &list})
	case got.Epoch > list.Epoch:
		m.knock(addr, got.About)
	}
}

func (m *Mesh) sendKnock(addr netip.Addr, body knockBody) {
	text, err := json.Marshal(body)
	if err == nil {
		err = m.port.send(m.seal.close(envelope{contents: knock, body: text}), netip.AddrPortFrom(addr, m.cfg.Bind.Port()))
	}
	if err != nil {
		m.counts.unsent.Add(1)
		m.cfg.Logger.Debug("cannot probe a host that is not a mesh peer", "address", addr, "err", err)
	}
}
