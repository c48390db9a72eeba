package speaker

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/checks/bfd"
)

// Kept is a session that is up, for another process.
type Kept struct {
	Neighbor   netip.Addr `json:"neighbor"`
	Source     netip.Addr `json:"source,omitzero"`
	Port       uint16     `json:"port"`
	SourcePort uint16     `json:"source_port"` // a session has to keep it (RFC 5881 section 4)
	Session    bfd.Kept   `json:"session"`
}

// path is what identifies a session. Its name and timers do not.
type path struct {
	neighbor, source netip.Addr
	port             uint16
}

func (c Config) path() path { return path{c.Neighbor, c.Source, c.Port} }

// inherit makes a new session go on with the one that runs on its path, or else with a kept one. The caller holds the lock.
func (s *Speaker) inherit(one *session) {
	if i := slices.IndexFunc(s.kept, func(k Kept) bool { return path{k.Neighbor, k.Source, k.Port} == one.path() }); i >= 0 {
		one.kept = new(s.kept[i])
	}
	i := slices.IndexFunc(s.sessions, func(o *session) bool { return o.path() == one.path() })
	if i < 0 {
		return
	}
	old := s.sessions[i]
	s.sessions, old.replaced = slices.Delete(s.sessions, i, i+1), true
	old.rouse()
	if old.machine == nil {
		return
	}
	one.Session.Discriminator, one.fresh, one.freshUntil, one.since = old.Session.Discriminator, old.fresh, old.freshUntil, old.since
	one.machine, one.receiver, one.sender, old.machine = old.machine, old.receiver, old.sender, nil
	if err := one.sender.setHeader(one.TTL); err != nil {
		s.log.Warn("the TTL of a BFD session cannot be changed", "bfd_instance", one.Name, "err", err)
	}
	s.act(one, bfd.Retime{Config: one.Session})
}

// Keep returns the sessions that are up, for Resume in another process.
func (s *Speaker) Keep() (all []Kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.sessions {
		if one.machine == nil {
			continue
		}
		from, _ := one.sender.conn.LocalAddr().(*net.UDPAddr) // always, for a UDP socket
		if k, up := one.machine.Keep(); up {
			all = append(all, Kept{one.Neighbor, one.Source, one.Port, from.AddrPort().Port(), k})
		}
	}
	return all
}

// Resume makes the sessions that are added from now on continue these, if they have the same addresses and port.
func (s *Speaker) Resume(kept []Kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = kept
}

// confirmWithin is how long Linger waits. A neighbour answers at once, but a packet may be lost. Meanwhile a holder sends no adverts.
const confirmWithin = 30 * time.Millisecond

// Linger asks the neighbours to wait some seconds for the next packet, so that another process can resume the sessions. It returns when
// they have confirmed that, or after 30 ms. This process then has to end without ending the sessions.
func (s *Speaker) Linger() {
	var asked []*bfd.Session
	s.mu.Lock()
	for _, one := range s.sessions {
		if one.stands(time.Now()).Up {
			s.act(one, bfd.Retime{Config: one.Session.Patient()})
			asked = append(asked, one.machine)
		}
	}
	s.mu.Unlock()
	polling := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.ContainsFunc(asked, (*bfd.Session).Polling)
	}
	for end := time.Now().Add(confirmWithin); polling() && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}
