package vrrp

import (
	"fmt"
	"net/netip"
	"time"
)

// Machine is the state machine of one virtual router (RFC 9568 and RFC 3768 section 6.4) on one node. It
// decides when this node wants to be MASTER, and reports when it is. Its owner combines it with permission,
// addresses and sockets.
//
// Unlike the machine of the RFCs, it never changes from BACKUP to MASTER by itself: it emits Want, and the
// owner answers with Grant when the addresses are on. A Machine is not safe for concurrent use.
type Machine struct {
	cfg    Config
	sorted []netip.Addr // cfg.Addresses, sorted
	out    []Action     // actions of the present Step
	advert []Action     // only the last Send: the next one is usually the same, and then needs no memory

	state    State
	since    time.Time
	priority uint8  // effective
	fault    string // why this node cannot serve; empty: it can
	heard    heard
	told     map[netip.Addr]Discarded // the last one of each source whose adverts are not accepted
	counters Counters

	// masterInterval is the master's advertisement interval: the configured one, or in version 3 the one in the
	// adverts of the present master (Active_Adver_Interval of RFC 9568).
	masterInterval time.Duration

	// In BACKUP.
	downFrom    time.Time // when the master-down timer started
	masterLeft  bool      // the master said goodbye: wait for the skew time only
	overdueAt   time.Time // when the next advert counts as missing; zero: that was reported
	preemptFrom time.Time // when the first advert of lower priority was heard; zero: none was
	want        Reason    // why this node wants to be MASTER; zero: it does not
	wantAlive   bool      // Alive in the last Want
	wantAgainAt time.Time

	// In MASTER; zero: not pending.
	advertAt    time.Time
	burstAt     time.Time
	lowerPrioAt time.Time
	refreshAt   time.Time
	elsewhereAt time.Time
}

// heard is the last accepted advert of another node.
type heard struct {
	addr     netip.Addr
	priority uint8
	interval time.Duration
	at       time.Time
}

// New checks cfg and returns a machine in INIT. Send it Start.
func New(cfg Config) (*Machine, error) {
	if err := cfg.check(); err != nil {
		return nil, fmt.Errorf("vrrp instance %s: %w", cfg.Name, err)
	}
	cfg = cfg.settled()
	return &Machine{
		cfg:            cfg,
		sorted:         sortedAddrs(cfg.Addresses),
		priority:       cfg.Priority,
		told:           make(map[netip.Addr]Discarded),
		masterInterval: cfg.AdvertInterval,
	}, nil
}

// Tune applies the settings that a reload may change while the machine runs: everything that Config.Fixed
// leaves out. The present priority stays; change it by SetPriority.
func (m *Machine) Tune(now time.Time, cfg Config) {
	before := m.cfg.GARP
	m.cfg = cfg.settled()
	m.sorted = sortedAddrs(m.cfg.Addresses)
	if m.state == StateMaster && (before.Refresh != cfg.GARP.Refresh || before.RefreshRepeat != cfg.GARP.RefreshRepeat) {
		m.refreshAt = after(now, cfg.GARP.Refresh, cfg.GARP.RefreshRepeat)
	}
	if m.state == StateMaster && before.Elsewhere != cfg.GARP.Elsewhere {
		m.elsewhereAt = after(now, cfg.GARP.Elsewhere, 1)
	}
}

// State returns the state.
func (m *Machine) State() State { return m.state }

// Since returns when the state was entered; zero: the machine was never started.
func (m *Machine) Since() time.Time { return m.since }

// Priority returns the effective priority.
func (m *Machine) Priority() uint8 { return m.priority }

// Wants reports whether the machine is BACKUP and wants to be MASTER.
func (m *Machine) Wants() bool { return m.want != 0 }

// MasterAddr returns the source of the last accepted advert; the zero Addr: there was none.
func (m *Machine) MasterAddr() netip.Addr { return m.heard.addr }

// MasterPriority returns the priority in the last accepted advert.
func (m *Machine) MasterPriority() uint8 { return m.heard.priority }

// MasterHeard returns when the last accepted advert arrived; zero: there was none.
func (m *Machine) MasterHeard() time.Time { return m.heard.at }

// Counters returns the machine's counters.
func (m *Machine) Counters() Counters { return m.counters }

// Step handles one event and returns what to do, in order. now is an instant of the boot clock and never goes
// back. The caller may keep the result, but must not change it.
func (m *Machine) Step(now time.Time, ev Event) []Action {
	m.out = nil
	switch m.state {
	case StateInit:
		m.stepInit(now, ev)
	case StateBackup:
		m.stepBackup(now, ev)
	case StateMaster:
		m.stepMaster(now, ev)
	case StateFault:
		m.stepFault(now, ev)
	}
	out := m.out
	m.out = nil
	return out
}

func (m *Machine) emit(a Action) { m.out = append(m.out, a) }

func (m *Machine) stepInit(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Start:
		if ev.Goodbye {
			m.sayGoodbye()
		}
		if m.listen(now, "started"); ev.Vacant && m.state == StateBackup {
			m.masterGoes(now)
		}
	case SetPriority:
		m.setPriority(ev.Priority)
	case SetFault:
		m.setFault(ev)
	case Tick, Received, Preempt, Grant, Yield, Stop: // nothing happens in INIT
	}
}

func (m *Machine) stepBackup(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Tick:
		m.tickBackup(now)
	case Received:
		if m.accepts(ev) {
			m.hearInBackup(now, ev)
		}
	case SetPriority:
		m.setPriority(ev.Priority)
		m.yieldToHeard(now)
	case SetFault:
		m.setFault(ev)
		if ev.Fault {
			m.becomeFault(now)
		}
	case Preempt:
		if m.Wants() && m.wantAlive {
			m.send(m.priority)
		}
	case Grant:
		m.becomeMaster(now)
	case Stop:
		m.becomeInit(now)
	case Start, Yield: // nothing changes
	}
}

func (m *Machine) stepMaster(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Tick:
		m.tickMaster(now)
	case Received:
		if m.accepts(ev) {
			m.hearInMaster(now, ev)
		}
	case SetPriority:
		m.setPriority(ev.Priority) // the next regular advert announces it, as in keepalived
	case SetFault:
		m.setFault(ev)
		if ev.Fault {
			m.sayGoodbye()
			m.becomeFault(now)
		}
	case Yield:
		if !ev.Quiet {
			m.sayGoodbye()
		}
		m.becomeBackup(now, ev.Why)
	case Stop:
		m.sayGoodbye()
		m.becomeInit(now)
	case Start, Preempt, Grant: // nothing changes
	}
}

func (m *Machine) stepFault(now time.Time, ev Event) {
	switch ev := ev.(type) {
	case Received:
		if m.accepts(ev) {
			m.note(now, ev) // only as evidence for the composer
			m.masterInterval = ev.Packet.AdvertInterval
		}
	case SetPriority:
		m.setPriority(ev.Priority)
	case SetFault:
		m.setFault(ev)
		if !ev.Fault {
			m.listen(now, "the fault has cleared")
		}
	case Stop:
		m.becomeInit(now)
	case Start, Tick, Preempt, Grant, Yield: // a node in FAULT takes nothing
	}
}

// enter is the only place where the state changes. Only the becomeX methods call it.
func (m *Machine) enter(now time.Time, to State, why string) {
	from := m.state
	if from == StateMaster {
		m.counters.LeftMaster++
	}
	m.state, m.since = to, now
	m.want = 0
	m.emit(Changed{From: from, To: to, Why: why})
}

func (m *Machine) becomeInit(now time.Time) {
	m.enter(now, StateInit, "stopped")
	m.heard = heard{} // it is too old after a pause of unknown length
}

func (m *Machine) becomeFault(now time.Time) {
	m.enter(now, StateFault, m.fault)
}

// becomeBackup starts to listen with a full master-down timer (RFC 9568 section 6.4.1).
func (m *Machine) becomeBackup(now time.Time, why string) {
	m.enter(now, StateBackup, why)
	m.masterInterval = m.cfg.AdvertInterval
	m.downFrom, m.masterLeft = now, false
	m.overdueAt = now.Add(overdueAfter(m.masterInterval))
	m.preemptFrom = time.Time{}
}

// Granted is the reason for a change to MASTER that only a Grant has caused.
const Granted = "granted"

// becomeMaster advertises and announces at once (RFC 9568 section 6.4.2).
func (m *Machine) becomeMaster(now time.Time) {
	why := Granted
	if m.Wants() {
		why = m.want.String()
	}
	m.enter(now, StateMaster, why)
	m.counters.BecameMaster++
	m.masterInterval = m.cfg.AdvertInterval
	m.advertise(now)
	m.announce(m.cfg.GARP.Repeat)
	m.burstAt = after(now, m.cfg.GARP.Delay, m.cfg.GARP.Repeat)
	m.lowerPrioAt = time.Time{}
	m.refreshAt = after(now, m.cfg.GARP.Refresh, m.cfg.GARP.RefreshRepeat)
	m.elsewhereAt = after(now, m.cfg.GARP.Elsewhere, 1)
}

// listen enters BACKUP, or FAULT if there is a fault.
func (m *Machine) listen(now time.Time, why string) {
	if m.fault != "" {
		m.becomeFault(now)
		return
	}
	first := m.state == StateInit
	m.becomeBackup(now, why)
	if !m.alive(now) {
		m.tellOverdue()
	}
	// RFC 9568 section 6.4.1 makes an address owner Active at startup. keepalived 2.2.7 does so only if the
	// configured state is MASTER, too, and never after FAULT: then it waits for the timer like any other node
	// (measured). Its users' configurations rely on that.
	if first && m.cfg.StartsAsMaster() {
		m.emitWant(now, ReasonOwner, false)
	}
}

func (m *Machine) setFault(ev SetFault) {
	switch {
	case !ev.Fault:
		m.fault = ""
	case ev.Why == "":
		m.fault = "fault"
	default:
		m.fault = ev.Why
	}
}

func (m *Machine) setPriority(p uint8) {
	if m.cfg.Priority != PriorityOwner {
		m.priority = min(max(p, 1), PriorityOwner-1)
	}
}
