package mesh

import (
	"fmt"

	"github.com/hashicorp/memberlist"
)

// Share lets memberlist carry data that is not urgent. Call it before Run.
//
// state is sent with each exchange of state: at a join, and every 30 s. It has to be short, because a join fails if the exchange
// exceeds 512 KiB. receive gets the states of other members, and what they send with SendReliable. Neither function may block, and
// receive may not keep its argument. A member that shares nothing ignores what it gets.
func (m *Mesh) Share(state func() []byte, receive func([]byte)) {
	m.shared = sharing{state: state, receive: receive}
}

// SendReliable sends a message of less than 512 KiB to a member, by TCP on the configured path. It blocks for up to 2 s.
func (m *Mesh) SendReliable(to string, message []byte) error {
	list := m.carrier.Load()
	p := m.peer(to)
	if list == nil || p == nil {
		return fmt.Errorf("cannot send a mesh message to %q: that host is not a member, or the mesh is not up", to)
	}
	return list.SendReliable(&memberlist.Node{Name: p.Name, Addr: p.Addr.AsSlice(), Port: p.to.Port()}, message)
}

// sharing has the methods that memberlist calls for the data of Share.
type sharing struct {
	state   func() []byte
	receive func([]byte)
}

// NodeMeta returns nothing: there is no metadata.
func (sharing) NodeMeta(int) []byte { return nil }

// GetBroadcasts returns nothing: a round of gossip takes too long.
func (sharing) GetBroadcasts(int, int) [][]byte { return nil }

// NotifyMsg passes on a message of SendReliable.
func (s sharing) NotifyMsg(message []byte) { s.receive(message) }

// LocalState returns this member's state.
func (s sharing) LocalState(bool) []byte { return s.state() }

// MergeRemoteState passes on another member's state.
func (s sharing) MergeRemoteState(state []byte, _ bool) { s.receive(state) }
