package monitor

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// This file collects facts about this host from all parts of the daemon. Package diagnose turns those facts into the problems that the
// status shows, and that the node reports to the other members.

// problems returns the problems of this host, for its reports.
func (m *Monitor) problems() []health.Problem { return m.hostFacts().Problems() }

// hostFacts collects what only the daemon knows about this host.
func (m *Monitor) hostFacts() diagnose.Host {
	s := m.claims.Settings()
	h := diagnose.Host{
		CertificateFile: m.Cluster.Expiry.File, ReloadError: m.Reloads.Why, ReloadRemedy: m.Reloads.Next, TakeOverError: m.Reloads.StayWhy,
		ARPFilter: m.Host.Links.Filtered(), Ports: slices.Concat(m.metrics.Status(), m.api.Status()),
		Other: slices.Concat(m.alerts.Problems("solovip"), m.unsent(), m.Cluster.History.Problems()), Holds: m.holds(),
	}
	h.Lacks, h.Altnames, h.Filters = m.Lacks.All(), m.Lacks.Altnames, m.filters()
	h.Warnings, h.UnstartedScripts = m.Guards.Warnings(), m.Trackers.Unstarted()
	h.Signatures, h.ByAdverts = m.Sockets.Troubles(), s.Node.Mode == arbiter.ModeVRRP
	h.Empty = len(s.Config.Instances)+len(s.Config.Virtual.Servers)+len(s.Config.LeftOut) == 0
	if len(s.Config.Virtual.Servers) > 0 { // the socket alone proves nothing, because a killed worker leaves it behind
		h.Outages = m.balancing.current()
	}
	h.Edit = m.Reloads.Edit()
	h.InstalledRefuses = m.Reloads.InstalledRefuses()
	h.Causes = m.causes.Found()
	h.Causes.RefusingAgents = m.Guards.Refusals()
	m.tests.AddFailures(&h.Causes, m.isHeld)
	h.Causes.FailedScripts = m.Scripts.Failed()
	h.Causes.DelayedScripts = m.Scripts.Delayed(time.Now())
	if m.Host.OwnAddrLost {
		h.LostAddress = s.Self.Addr
	}
	if m.Cluster.Mesh != nil {
		h.DeadPaths = deadPaths(m.Cluster.Mesh.Paths())
		h.MeshPort = s.Node.MeshPort
	}
	if invalid := m.Cluster.Expiry.Invalid(time.Now()); invalid != nil {
		h.Other = append(invalid, h.Other...)
	} else if why, c := m.Cluster.Expiry.Warning.Load(), m.Cluster.Expiry.Certificate.Load(); why != nil {
		h.CertificateWarning, h.AuthorityEnds = *why, c != nil && c.Authority
	}
	for _, name := range s.Config.LeftOut {
		h.LeftOut = append(h.LeftOut, diagnose.ConfigError{Name: name, At: s.Config.Flaw})
	}
	for _, c := range s.Config.IdleChecks {
		idle := diagnose.IdleCheck{Kind: c.Kind, Name: c.Name, At: c.Pos.String(), Why: c.Why, Remedy: c.Remedy}
		h.IdleChecks = append(h.IdleChecks, idle)
	}
	for _, in := range s.Config.Instances {
		if in.Doubt != "" {
			h.Yielding = append(h.Yielding, diagnose.ConfigError{Name: in.Name, At: in.Doubt})
		}
	}
	if m.Cluster.Witness != nil {
		h.NewerRecord = m.Cluster.Witness.Newer()
	}
	for _, r := range m.Host.Routing.Missing() {
		h.Missing = append(h.Missing, status.Missing{Claim: r.Claim, What: r.What, Why: r.Why})
	}
	for _, f := range m.FIFOs.Status() {
		h.FIFOs = append(h.FIFOs, status.FIFO{Path: f.Path, Waiting: f.Waiting, Lost: f.Lost, Error: f.Trouble})
	}
	return h
}

// deadPaths returns the mesh paths that have failed while another path to the same member works. If all paths to a member have failed, the
// node itself reports that member as unreachable.
func deadPaths(all []mesh.Path) (dead []diagnose.Path) {
	for _, p := range all {
		if p.State == mesh.PathDown && slices.ContainsFunc(all, func(o mesh.Path) bool { return o.Member == p.Member && o.State == mesh.PathUp }) {
			dead = append(dead, diagnose.Path{Member: p.Member, Interface: p.Interface, Remote: p.Remote})
		}
	}
	return dead
}

// unroutable returns the unreachable peers to which this host has no route.
func unroutable(s *settings.Settings, peers []status.Peer) (names []string) {
	for _, p := range peers {
		if m, listed := s.Node.Members.Member(p.Name); listed && !p.Heard && !routed(s.Self.Addr, m.Address) {
			names = append(names, p.Name)
		}
	}
	return names
}

// routed reports whether the host may have a route from one of its addresses to another host. It sends no packet, and does not block.
func routed(from, to netip.Addr) bool {
	const discard = 9 // any port will do
	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: from.AsSlice()}, &net.UDPAddr{IP: to.AsSlice(), Port: discard})
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return !errors.Is(err, syscall.ENETUNREACH)
}

// unsent returns a problem for each instance of a held claim whose adverts cannot be sent.
func (m *Monitor) unsent() []health.Problem {
	var all []health.Problem
	for c := range m.claims.Held() {
		for _, in := range c.Settings.Instances {
			err := m.Sockets.Unsent(in)
			if err == nil {
				continue
			}
			p := health.Problem{Kind: health.Network, Level: health.Degraded, Claim: c.Name, Text: "adverts cannot be sent (" + err.Error() + ")", Next: "nft list ruleset; ip route"}
			if m.claims.Settings().Node.Mode == arbiter.ModeVRRP {
				p.Level = health.Unsafe
			}
			all = append(all, p)
		}
	}
	return all
}

func (m *Monitor) isHeld(claim string) bool { return m.claims.Claim(claim).Held }

func (m *Monitor) holds() bool {
	for range m.claims.Held() {
		return true
	}
	return false
}
