package vrrp

import (
	"net/netip"
	"strconv"
)

// Event is an input of a Machine: Start, Tick, Received, SetPriority, SetFault, Preempt, Grant, Yield or Stop.
//
//sumtype:decl
type Event interface{ isEvent() }

// Start changes from INIT to FAULT if there is a fault, else to BACKUP. A node with `state MASTER` waits and
// listens first, too.
type Start struct {
	// Goodbye says that the previous run of this router was MASTER and died without saying goodbye. The machine
	// first sends a priority-0 advert on its behalf.
	Goodbye bool
	// Vacant says that the master said goodbye just before this start. The machine waits only for the skew time, as if it had heard that.
	Vacant bool
}

// Tick makes the machine do what is due. Send it at Deadline or later.
type Tick struct{}

// Received is an advert that Parse has accepted.
type Received struct {
	Packet Packet
	Source netip.Addr // of the IP packet: the sender's primary address
}

// SetPriority changes the effective priority, as tracked scripts and interfaces do. It is limited to 1..254; an
// address owner keeps its 255. A master announces the change with its next regular advert.
type SetPriority struct{ Priority uint8 }

// SetFault says that the node cannot serve (interface down, script failed), or can serve again.
type SetFault struct {
	Fault bool
	Why   string // with Fault: the reason, for people
}

// Preempt says that the node is about to take the addresses from the live master of lower priority that a Want
// has reported. In BACKUP the machine sends one advert, which makes that master let go (RFC 9568 section
// 6.4.3). The composer can wait for that before it adds the addresses and sends Grant. Without a live master,
// and in every other state, Preempt does nothing.
type Preempt struct{}

// Grant says that the virtual addresses are on, and makes the machine MASTER. The composer may send it at any
// time in BACKUP, even without a Want: a handover waits for no timer. In INIT, FAULT and MASTER it does nothing.
type Grant struct{}

// Yield says that the node does not hold the addresses any more: MASTER becomes BACKUP. In every other state it
// does nothing.
type Yield struct {
	Quiet bool   // send no priority-0 advert: the successor already advertises
	Why   string // for people
}

// Stop changes every state to INIT. A MASTER sends a priority-0 advert.
type Stop struct{}

func (Start) isEvent()       {}
func (Tick) isEvent()        {}
func (Received) isEvent()    {}
func (SetPriority) isEvent() {}
func (SetFault) isEvent()    {}
func (Preempt) isEvent()     {}
func (Grant) isEvent()       {}
func (Yield) isEvent()       {}
func (Stop) isEvent()        {}

// Action is something that a Machine wants done. Actions have to take effect in their order. They are Send,
// Want, Unwant, Changed, Overdue, Challenged, Outranks, Announce and Discarded.
//
//sumtype:decl
type Action interface{ isAction() }

// Send asks for an advert to the group or to all unicast peers. A machine sends only while it is MASTER, on
// Preempt, and on a Start with Goodbye. The goodbye with priority 0 comes just before the Changed that leaves MASTER.
// All packets of a machine share their Addresses, which must not be changed.
type Send struct{ Packet Packet }

// Want says that the machine wants to be MASTER now. It stays BACKUP and repeats Want every advertisement
// interval, and at once when Alive changes, until Grant, Unwant or a Changed.
type Want struct {
	Why Reason
	// Alive: a master of lower priority was heard within the last master-down interval, so a takeover would
	// preempt it.
	Alive bool
}

// Unwant cancels a Want: a master was heard that outranks this node, or, with nopreempt, any master.
type Unwant struct{ Why string }

// Changed reports a new state. When MASTER is left, the composer removes the addresses.
type Changed struct {
	From, To State
	Why      string
}

// Overdue says that the first advert is missing: one and a half advertisement intervals have passed since the
// last one. It comes once in each silence. It also comes when the machine starts to listen and knows no master,
// and when a master says goodbye. The master-down timer is still running, so the composer has time to ask other nodes.
type Overdue struct{}

// Challenged says that a MASTER by permission has heard an advert that outranks it. It stays MASTER, because an
// advert can be forged; the composer should ask the other nodes.
type Challenged struct {
	Packet Packet
	Source netip.Addr
}

// Outranks says that a MASTER has heard another master, which it outranks. If hosts reach the address by
// something outside this link, such as a cloud's routes, that may have to be claimed again.
type Outranks struct{ Source netip.Addr }

// Announce asks for Count gratuitous ARPs for each virtual address.
type Announce struct {
	Count     int
	Elsewhere bool // only on interfaces without adverts
}

// Discarded says why an advert was dropped. It comes once for each source, until the cause changes or a good
// advert comes from there.
type Discarded struct {
	Cause  Cause
	Source netip.Addr
	Why    string // for people, with the differing values
}

func (Send) isAction()       {}
func (Want) isAction()       {}
func (Unwant) isAction()     {}
func (Changed) isAction()    {}
func (Overdue) isAction()    {}
func (Challenged) isAction() {}
func (Outranks) isAction()   {}
func (Announce) isAction()   {}
func (Discarded) isAction()  {}

// State is the state of a machine, with the names that keepalived's users know. RFC 9568 calls INIT, BACKUP and
// MASTER Initialize, Backup and Active. FAULT is keepalived's: configured, but unable to serve.
type State uint8

// The states. The zero State is INIT.
const (
	StateInit State = iota
	StateBackup
	StateMaster
	StateFault
)

// String returns INIT, BACKUP, MASTER or FAULT.
func (s State) String() string {
	switch s {
	case StateInit:
		return "INIT"
	case StateBackup:
		return "BACKUP"
	case StateMaster:
		return "MASTER"
	case StateFault:
		return "FAULT"
	}
	return "State(" + strconv.Itoa(int(s)) + ")"
}

// Reason says why a machine wants to be MASTER. The zero Reason means that it does not.
type Reason uint8

// The reasons.
const (
	ReasonTimeout Reason = iota + 1 // no advert for a master-down interval
	ReasonLeft                      // the master said goodbye (priority 0)
	ReasonPreempt                   // the live master has a lower priority
	ReasonOwner                     // this node owns the address, and the configuration says MASTER
)

// String returns the reason, in words that follow "because".
func (r Reason) String() string {
	switch r {
	case ReasonTimeout:
		return "no advert heard"
	case ReasonLeft:
		return "master left"
	case ReasonPreempt:
		return "master has lower priority"
	case ReasonOwner:
		return "address owner"
	}
	return "Reason(" + strconv.Itoa(int(r)) + ")"
}
