package lvs

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"
)

// State is the part of IPVS's state that this package manages.
type State struct {
	Table    Table
	Timeouts Timeouts
	Daemons  [2]*Daemon // by Role; nil: not running
	// ExpireNoDest is net.ipv4.vs.expire_nodest_conn: the kernel forgets the connections of a destination that has left the table.
	ExpireNoDest bool
}

// Timeouts are the times after which IPVS drops idle connections, in whole seconds. In a wanted state, 0
// keeps the kernel's value.
type Timeouts struct {
	TCP, TCPFin, UDP time.Duration
}

// or returns the timeouts, with those of o where t has 0.
func (t Timeouts) or(o Timeouts) Timeouts {
	return Timeouts{cmp.Or(t.TCP, o.TCP), cmp.Or(t.TCPFin, o.TCPFin), cmp.Or(t.UDP, o.UDP)}
}

// where returns the timeouts, with 0 where o has 0.
func (t Timeouts) where(o Timeouts) Timeouts {
	if o.TCP == 0 {
		t.TCP = 0
	}
	if o.TCPFin == 0 {
		t.TCPFin = 0
	}
	if o.UDP == 0 {
		t.UDP = 0
	}
	return t
}

// String formats the timeouts for people.
func (t Timeouts) String() string {
	return fmt.Sprintf("tcp %s tcpfin %s udp %s", t.TCP, t.TCPFin, t.UDP)
}

// Role is the role of a sync daemon.
type Role uint8

// The roles.
const (
	Master Role = iota // sends the connections of this host
	Backup             // receives the connections of others
)

// String returns "master" or "backup".
func (r Role) String() string { return [...]string{"master", "backup"}[r] }

// Daemon contains the settings of a sync daemon.
type Daemon struct {
	Interface string
	ID        uint8
	MaxLen    uint16 // of a message, in bytes; in a wanted state, 0 means any
	Port      uint16
	TTL       uint8
	Group     netip.Addr
}

// String formats the settings for people.
func (d *Daemon) String() string {
	return fmt.Sprintf("%s id %d to %s port %d", d.Interface, d.ID, d.Group, d.Port)
}

// same reports whether a running daemon already has the wanted settings. The kernel raises a MaxLen that is
// too small, and replaces 0 by its default.
func (d *Daemon) same(want *Daemon) bool {
	if d == nil || want == nil {
		return d == want
	}
	const least = 1024 // minimum for a backup
	have := *d
	if want.MaxLen == 0 || want.MaxLen < least && have.MaxLen == least {
		have.MaxLen = want.MaxLen
	}
	return have == *want
}

// diffRest returns the steps for everything except the table: for timeouts, and for sync daemons that are
// wanted or that we have started. Daemons are stopped before others are started.
func diffRest(kernel, wanted State, ours [2]bool) []Step {
	var stops, starts []Step
	for _, role := range []Role{Master, Backup} {
		have, want := kernel.Daemons[role], wanted.Daemons[role]
		switch {
		case have.same(want):
		case want != nil:
			starts = append(starts, SetDaemon{role, want})
		case ours[role]:
			stops = append(stops, SetDaemon{role, nil})
		}
	}
	steps := append(stops, starts...)
	differs := func(have, want time.Duration) bool { return want != 0 && have != want }
	k, w := kernel.Timeouts, wanted.Timeouts
	if differs(k.TCP, w.TCP) || differs(k.TCPFin, w.TCPFin) || differs(k.UDP, w.UDP) {
		steps = append(steps, SetTimeouts{w})
	}
	if kernel.ExpireNoDest != wanted.ExpireNoDest {
		steps = append(steps, SetExpireNoDest{wanted.ExpireNoDest})
	}
	return steps
}
