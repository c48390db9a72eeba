package vrrp

import (
	"fmt"
	"net/netip"
	"time"
)

// tickMaster does what is due in MASTER.
func (m *Machine) tickMaster(now time.Time) {
	if due(m.advertAt, now) {
		at := m.advertAt
		m.advertise(now)
		m.advertAt = nextPeriod(at, now, m.cfg.AdvertInterval)
	}
	if due(m.burstAt, now) {
		m.burstAt = time.Time{}
		m.announce(m.cfg.GARP.Repeat)
	}
	if due(m.lowerPrioAt, now) {
		m.lowerPrioAt = time.Time{}
		m.announce(m.cfg.GARP.LowerPrioRepeat)
	}
	if due(m.refreshAt, now) {
		m.refreshAt = nextPeriod(m.refreshAt, now, m.cfg.GARP.Refresh)
		m.announce(m.cfg.GARP.RefreshRepeat)
	}
	if due(m.elsewhereAt, now) {
		m.elsewhereAt = nextPeriod(m.elsewhereAt, now, m.cfg.GARP.Elsewhere)
		m.emit(Announce{Count: 1, Elsewhere: true})
	}
}

// hearInMaster follows RFC 9568 section 6.4.3.
func (m *Machine) hearInMaster(now time.Time, ev Received) {
	p := ev.Packet
	m.note(now, ev)
	switch {
	case m.cfg.OwnerDeaf && m.cfg.Priority == PriorityOwner:
	case p.Priority == PriorityLeaving:
		m.advertise(now)
	case m.outranked(p, ev.Source):
		m.meetBetter(now, ev)
	default:
		m.emit(Outranks{ev.Source})
		m.meetLesser(now)
	}
}

// outranked reports whether an advert beats this node: by priority, then by address as an unsigned number (RFC
// 9568 section 6.4.3).
func (m *Machine) outranked(p Packet, source netip.Addr) bool {
	if p.Priority != m.priority {
		return p.Priority > m.priority
	}
	return source.Compare(m.cfg.Source) > 0
}

// meetBetter yields to a better master, or with ByPermission only reports it.
func (m *Machine) meetBetter(now time.Time, ev Received) {
	p := ev.Packet
	if m.cfg.ByPermission {
		m.counters.Challenges++
		m.emit(Challenged(ev))
		return
	}
	why := fmt.Sprintf("%v has priority %d, and this node has %d", ev.Source, p.Priority, m.priority)
	if p.Priority == m.priority {
		why = fmt.Sprintf("%v has the same priority (%d) and a higher IP address", ev.Source, p.Priority)
	}
	if m.cfg.HigherAnswer {
		m.advertise(now)
	}
	m.becomeBackup(now, why)
	m.follow(now, p)
}

// meetLesser asserts this node's state against a master of lower priority, and tells switches and hosts that
// may have believed it (RFC 9568 section 6.4.3). RFC 3768 drops such an advert silently, but keepalived answers
// it in version 2, too.
//
// In keepalived each such advert starts its own second burst. Here only the last advert does: that limits the
// number of timers, and a burst still follows the last advert.
func (m *Machine) meetLesser(now time.Time) {
	if !m.cfg.LowerSilent {
		m.advertise(now)
	}
	m.announce(m.cfg.GARP.LowerPrioRepeat)
	m.lowerPrioAt = after(now, m.cfg.GARP.LowerPrioDelay, m.cfg.GARP.LowerPrioRepeat)
}

// advertise sends an advert and restarts the advertisement timer.
func (m *Machine) advertise(now time.Time) {
	m.send(m.priority)
	m.advertAt = aligned(now, now.Add(m.cfg.AdvertInterval), m.cfg.Align)
}

// sayGoodbye sends the priority-0 advert, after which a backup takes over within its skew time.
func (m *Machine) sayGoodbye() {
	m.send(PriorityLeaving)
	m.counters.GoodbyesSent++
}

func (m *Machine) send(priority uint8) {
	authType, authData := m.auth()
	m.counters.Sent++
	p := Packet{
		Version:        m.cfg.Version,
		VRID:           m.cfg.VRID,
		Priority:       priority,
		AdvertInterval: m.cfg.AdvertInterval,
		Addresses:      m.cfg.Addresses,
		AuthType:       authType,
		AuthData:       authData,
		PlainChecksum:  m.cfg.PlainChecksum,
		GroupChecksum:  m.cfg.GroupChecksum,
	}
	if m.advert == nil || !m.advert[0].(Send).Packet.Equal(p) { //nolint:forcetypeassert // it is set only here
		m.advert = []Action{Send{Packet: p}}
	}
	if m.out == nil {
		m.out = m.advert // it is full, so emit makes a copy
	} else {
		m.emit(m.advert[0])
	}
}

func (m *Machine) announce(count int) {
	if count > 0 {
		m.emit(Announce{Count: count})
	}
}
