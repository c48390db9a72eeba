package diagnose

import (
	"cmp"
	"strings"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
)

// This file reports what a host cannot serve although VRRP sees no fault. For example, one VIP is configured on a second interface that
// does not exist here. On the holder that is an outage, and on a backup it would become one after a failover. A Row (row.go) is the
// template of a problem and its remedy.

// Gaps is what a host does not serve, although nothing is in FAULT.
type Gaps struct {
	Empty    bool // the configuration has no instance and no virtual server
	Lacks    []Lack
	Altnames []Altname
	Filters  []Filter
}

// Lack is an address, route or rule of a claim that is missing on this host, or would be.
type Lack struct {
	Claim, What string
	Address     bool // it is an address
	Held        bool // the claim is held here
	Cause       Cause
	Where       string // the interface, or with NoGateway the gateway
}

// Altname is an interface name in the configuration (Written) that has become an alternative name of the interface Name since it was read.
type Altname struct{ Written, Name string }

// Cause is why something of a claim is missing.
type Cause uint8

// The causes.
const (
	NoCause       Cause = iota
	NoInterface         // the interface does not exist
	InterfaceDown       // it is set down
	NoCarrier           // it is set up, and has no link
	IPv6Disabled        // by its sysctl
	NoIPv6              // the kernel has none, or the MTU is too small
	NoGateway           // the gateway is on none of the host's links
	Refused             // no cause was visible beforehand, but the kernel refused to add it
)

// The problems of gaps. In the first two, {1} is the cause and {2} its remedy.
//
//nolint:gochecknoglobals // a table
var (
	addressMissing = Row{health.Network, health.Down, "clients cannot reach {about}, because {1}", "{2}"}
	wouldLack      = Row{health.Network, health.Degraded, "{about} would be missing here after a takeover, because {1}", "{2}"}
	lacked         = Row{
		health.Network, health.Degraded,
		"{about} could not be added when this node last held the VIP",
		"journalctl -u solovip --grep cannot; once the cause is fixed: solovip reload",
	}
	lateAltname = Row{
		health.Network, health.Degraded,
		"{about} has become an alternative name (altname) of interface {1} since the configuration was read",
		"solovip reload",
	}
	emptyFile = Row{
		health.Reload, health.Degraded,
		"this node serves nothing, because its configuration has no vrrp_instance and no virtual_server",
		"add one to the configuration, then: solovip reload",
	}
)

// explain returns the cause as a clause, and its remedy.
func (l Lack) explain() (why, next string) {
	switch l.Cause {
	case NoInterface:
		return "interface " + l.Where + " does not exist",
			"ip link; create the interface, or correct the configuration and reload"
	case InterfaceDown:
		return "interface " + l.Where + " is down", "ip link set " + shellword.Quote(l.Where) + " up"
	case NoCarrier:
		return "interface " + l.Where + " has no link",
			"ip link show " + shellword.Quote(l.Where) + "; then check the cable and the switch"
	case IPv6Disabled: // sysctl writes a dot in a name as a slash
		return "IPv6 is disabled on " + l.Where,
			"sysctl -w " + shellword.Quote("net.ipv6.conf."+strings.ReplaceAll(l.Where, ".", "/")+".disable_ipv6") + "=0"
	case NoIPv6:
		return l.Where + " has no IPv6",
			"ip link show " + shellword.Quote(l.Where) + "; IPv6 needs an MTU of at least 1280, " +
				"and a kernel that was not booted with ipv6.disable=1"
	case NoGateway:
		return "gateway " + l.Where + " is not in any of this host's networks",
			"ip address; give the host an address in that network, or correct the configuration and reload"
	case NoCause, Refused:
	}
	return cmp.Or(l.Where, "the kernel") + " does not accept it", "journalctl -u solovip --grep cannot"
}

// addGaps adds the problems of the gaps. Missing items are grouped by claim and cause, because one interface may have hundreds of
// addresses.
func (all *hostProblems) addGaps(g Gaps) {
	if g.Empty {
		all.add(spoils, emptyFile, subject{})
	}
	for _, a := range g.Altnames {
		all.add(spares, lateAltname, subject{about: a.Written}, a.Name)
	}
	for _, f := range g.Filters {
		all.addFilter(f)
	}
	var order []Lack
	items := map[Lack][]string{}
	for _, l := range g.Lacks {
		if l.Held && !l.Address {
			continue // Host.Missing already reports the holder's routes and rules, with the kernel's error
		}
		group := Lack{Claim: l.Claim, Held: l.Held, Cause: l.Cause, Where: l.Where}
		if items[group] == nil {
			order = append(order, group)
		}
		items[group] = append(items[group], l.What)
	}
	for _, l := range order {
		r := wouldLack
		if l.Held {
			r = addressMissing
		} else if l.Cause == Refused {
			r = lacked
		}
		why, next := l.explain()
		// A missing part is a finding, by which the forecast already knows whether the takeover would work.
		all.add(spares, r, subject{claim: l.Claim, about: firstFew(items[l])}, why, next)
	}
}
