package vrrp

import (
	"fmt"
	"time"
)

// tickBackup does what is due in BACKUP.
func (m *Machine) tickBackup(now time.Time) {
	if due(m.overdueAt, now) {
		m.tellOverdue()
	}
	if m.Wants() {
		if due(m.wantAgainAt, now) {
			m.wish(now)
		}
		return
	}
	if due(m.downAt(), now) {
		m.wish(now)
	}
}

// hearInBackup follows RFC 9568 and RFC 3768 section 6.4.2.
func (m *Machine) hearInBackup(now time.Time, ev Received) {
	p := ev.Packet
	m.note(now, ev)
	switch {
	case p.Priority == PriorityLeaving:
		m.masterGoes(now)
	case p.Priority >= m.priority:
		m.preemptFrom = time.Time{}
		m.follow(now, p)
	case !m.cfg.Preempt || m.preemptDelayed(now):
		m.follow(now, p)
	default:
		// A live master of lower priority: ignore its advert, so that the master-down timer expires and this
		// node takes over. But the master is not silent.
		m.overdueAt = now.Add(overdueAfter(p.AdvertInterval))
		if m.Wants() && !m.wantAlive {
			m.wish(now)
		}
	}
}

// note stores an advert as evidence.
func (m *Machine) note(now time.Time, ev Received) {
	m.heard = heard{
		addr:     ev.Source,
		priority: ev.Packet.Priority,
		interval: ev.Packet.AdvertInterval,
		at:       now,
	}
}

// follow restarts the master-down timer for the master that sent p. Version 3 adopts the master's interval (RFC
// 9568 section 6.4.2); in version 2 it is known to be the configured one.
func (m *Machine) follow(now time.Time, p Packet) {
	m.masterInterval = p.AdvertInterval
	m.downFrom, m.masterLeft = now, false
	m.overdueAt = now.Add(overdueAfter(p.AdvertInterval))
	if m.Wants() {
		m.unwant(fmt.Sprintf("the master is alive, with priority %d", p.Priority))
	}
}

// masterGoes handles a priority-0 advert: only the skew time is left to wait (RFC 9568 section 6.4.2). A
// machine that wants to be MASTER already has waited long enough.
func (m *Machine) masterGoes(now time.Time) {
	m.masterLeft = true
	m.tellOverdue()
	if m.Wants() {
		m.wish(now)
		return
	}
	m.downFrom = now
}

// preemptDelayed reports whether this node must not take over from a live master of lower priority yet. The
// delay counts from the first such advert. During the delay each such advert restarts the master-down timer;
// after it none does. So preemption comes later by the delay, and a master that dies is still replaced in time
// (measured on keepalived 2.2.7).
func (m *Machine) preemptDelayed(now time.Time) bool {
	if m.cfg.PreemptDelay == 0 {
		return false
	}
	if m.preemptFrom.IsZero() {
		m.preemptFrom = now
	}
	return now.Before(m.preemptFrom.Add(m.cfg.PreemptDelay))
}

// yieldToHeard corrects the past after the priority fell. The adverts of a live master were ignored because its
// priority was lower; now they count.
func (m *Machine) yieldToHeard(now time.Time) {
	h := m.heard
	if h.priority < m.priority || !h.at.After(m.downFrom) || !m.alive(now) {
		return
	}
	m.masterInterval = h.interval
	m.downFrom, m.masterLeft = h.at, false
	m.unwant(fmt.Sprintf("this node's priority fell to %d", m.priority))
}

// wish emits Want, with the reason that applies now.
func (m *Machine) wish(now time.Time) {
	switch {
	case m.alive(now):
		m.emitWant(now, ReasonPreempt, true)
	case m.masterLeft:
		m.emitWant(now, ReasonLeft, false)
	case m.want == ReasonOwner:
		m.emitWant(now, ReasonOwner, false)
	default:
		m.emitWant(now, ReasonTimeout, false)
	}
}

func (m *Machine) emitWant(now time.Time, why Reason, alive bool) {
	m.want, m.wantAlive = why, alive
	m.wantAgainAt = now.Add(m.cfg.AdvertInterval)
	m.emit(Want{Why: why, Alive: alive})
}

func (m *Machine) unwant(why string) {
	if m.Wants() {
		m.want = 0
		m.emit(Unwant{Why: why})
	}
}

// tellOverdue emits Overdue, once in each silence.
func (m *Machine) tellOverdue() {
	if !m.overdueAt.IsZero() {
		m.overdueAt = time.Time{}
		m.emit(Overdue{})
	}
}
