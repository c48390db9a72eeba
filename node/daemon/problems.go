package daemon

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/diagnose"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// problems returns the problems of this host, for its reports.
func (d *daemon) problems() []health.Problem { return d.hostFacts().Problems() }

// hostFacts collects what only the daemon knows about this host.
func (d *daemon) hostFacts() diagnose.Host {
	h := diagnose.Host{
		CertificateFile: d.expiry.file, ReloadError: d.reloads.why, ReloadRemedy: d.reloads.next, TakeOverError: d.reloads.stays,
		ARPFilter: d.links.Filtered(), Ports: slices.Concat(d.metrics.Status(), d.api.Status()),
		Other: slices.Concat(d.alerts.problems("solovip"), d.unsent()), Outages: d.balancing.current(), Holds: len(d.added) > 0,
	}
	if d.homeless {
		h.LostAddress = d.settings.Self.Addr
	}
	if why, c := d.expiry.warning.Load(), d.expiry.certificate.Load(); why != nil {
		h.CertificateWarning, h.AuthorityEnds = *why, c != nil && c.Authority
	}
	for _, name := range d.settings.Config.LeftOut {
		h.LeftOut = append(h.LeftOut, diagnose.ConfigError{Name: name, At: d.settings.Config.Flaw})
	}
	for _, in := range d.settings.Config.Instances {
		if in.Doubt != "" {
			h.Yielding = append(h.Yielding, diagnose.ConfigError{Name: in.Name, At: in.Doubt})
		}
	}
	if d.witness != nil {
		h.NewerRecord = d.witness.Newer()
	}
	for _, m := range d.routing.Missing() {
		h.Missing = append(h.Missing, status.Missing{Claim: m.Claim, What: m.What, Why: m.Why})
	}
	for _, f := range d.fifos.Status() {
		h.FIFOs = append(h.FIFOs, status.FIFO{Path: f.Path, Waiting: f.Waiting, Lost: f.Lost, Error: f.Trouble})
	}
	return h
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

// unroutable returns the unheard peers to which this host has no route.
func unroutable(s *settings.Settings, peers []status.Peer) (names []string) {
	for _, p := range peers {
		if m, listed := s.Node.Members.Member(p.Name); listed && !p.Heard && !routed(s.Self.Addr, m.Address) {
			names = append(names, p.Name)
		}
	}
	return names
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
