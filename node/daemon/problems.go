package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// problems returns what is wrong with this host and only the daemon knows. Their texts do not change with the time alone.
func (d *daemon) problems() []health.Problem {
	var all []health.Problem
	add := func(kind health.Kind, claim, about, text, next string) {
		all = append(all, health.Problem{Kind: kind, Level: health.Degraded, Claim: claim, About: about, Text: text, Next: next})
	}
	if why := d.expiry.warning.Load(); why != nil {
		next := "solovip renew"
		if c := d.expiry.certificate.Load(); c != nil && c.Authority {
			next = status.AnotherAuthority
		}
		add(health.Certificate, "", d.expiry.file, *why, next)
	}
	if why := d.reloads.why; why != "" {
		add(health.Reload, "", "", "the last reload was refused: "+why, cmp.Or(d.reloads.next, checkFile))
	}
	for _, name := range d.settings.Config.LeftOut {
		add(health.Reload, "", name, fmt.Sprintf("%s is left out, because the configuration has an error at %s", name, d.settings.Config.Flaw), checkFile)
	}
	for _, in := range d.settings.Config.Instances {
		if in.Doubt != "" {
			text := fmt.Sprintf("%s yields to every other node, because the configuration has an error at %s", in.Name, in.Doubt)
			add(health.Reload, "", in.Name, text, checkFile)
		}
	}
	if d.reloads.stayed > 0 {
		add(health.Program, "", "", "the former version of the program still runs: "+d.reloads.stays, "solovip node --take-over")
	}
	if d.witness != nil && d.witness.Newer() != nil {
		add(health.Version, "", "witness", "the witness has a record of a newer release: "+d.witness.Newer().Error(), "upgrade solovip: see upgrading.md")
	}
	for _, m := range d.routing.Missing() {
		add(health.Network, m.Claim, m.What, fmt.Sprintf("%s is missing: %s", m.What, m.Why), "compare it with `ip route` and `ip address`; it is added as soon as that is possible. If the configuration is wrong, correct it, then: systemctl reload solovip")
	}
	if d.links.Filtered() {
		add(health.Network, "", "arp_filter", "clients cannot find addresses with use_vmac here, because net.ipv4.conf.all.arp_filter is on",
			"sysctl -w net.ipv4.conf.all.arp_filter=0; set it for single interfaces instead")
	}
	for _, f := range d.fifos.Status() {
		add(health.FIFO, "", f.Path, "the notify FIFO "+f.Path+" does not work: "+cmp.Or(f.Trouble, "nobody reads it"), "start the program that reads it")
	}
	for _, p := range slices.Concat(d.metrics.Status(), d.api.Status()) {
		if p.Error != "" {
			add(health.Unwatched, "", p.Address, "nothing is served at "+p.Address+": "+p.Error, "ss -ltnp; then correct the configuration, and reload")
		}
	}
	return slices.Concat(d.lostAddress(), all, d.alerts.problems("solovip"), d.unsent(), d.balancing.problems(len(d.added) > 0))
}

// noteOwnAddress notes whether the host has the address by which it is a member of its cluster.
func (d *daemon) noteOwnAddress(ev vip.AddressEvent) {
	if ev.Prefix.Addr() != d.settings.Self.Addr {
		return
	}
	if host, err := vip.LocalAddresses(); err == nil { // another interface may have it, too
		d.homeless = !slices.Contains(host, d.settings.Self.Addr)
	}
}

// lostAddress returns the problem that the host does not have that address.
func (d *daemon) lostAddress() []health.Problem {
	if !d.homeless {
		return nil
	}
	own := d.settings.Self.Addr.String()
	return []health.Problem{{
		Kind: health.Network, Level: health.Degraded, About: own,
		Text: "the host has lost " + own + ", its address in the cluster block: the mesh does not work without it",
		Next: "add it again; to give the node another address, see Members in docs/cluster.md",
	}}
}

// noRoute returns the problem that this host has no route to members that it does not hear. They may well be running.
func (d *daemon) noRoute(s status.Snapshot) []health.Problem {
	if d.homeless || slices.ContainsFunc(s.Problems, func(p health.Problem) bool { return p.Kind == health.Fault && p.Member == s.Node }) {
		return nil // the lost address or the interface is the cause
	}
	var names []string
	for _, p := range s.Peers {
		if m, listed := d.settings.Node.Members.Member(p.Name); listed && !p.Heard && !routed(d.settings.Self.Addr, m.Address) {
			names = append(names, p.Name)
		}
	}
	if names == nil {
		return nil
	}
	return []health.Problem{{
		Kind: health.Network, Level: health.Degraded, Member: s.Node, About: "route",
		Text: "the host has no route to " + some(names) + ": it cannot tell who runs", Next: "ip route; then restore the host's routes",
	}}
}

// routed reports whether the host may have a route from one of its addresses to another host. It sends nothing, and does not wait.
func routed(from, to netip.Addr) bool {
	const discard = 9 // any port will do
	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: from.AsSlice()}, &net.UDPAddr{IP: to.AsSlice(), Port: discard})
	if err == nil {
		_ = conn.Close() // nothing was sent by it
	}
	return !errors.Is(err, syscall.ENETUNREACH)
}
