package monitor

import (
	"net/netip"
	"slices"

	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/unitname"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp/vip"
)

// snapshotNow returns the node's status, completed with what only the daemon knows. It must run in the loop.
func (m *Monitor) snapshotNow() status.Snapshot {
	now := boottime.Now()
	s := m.Node.Snapshot(now)
	s.Version = m.opt.Version
	if m.Cluster.Mesh != nil {
		for i, p := range s.Peers {
			s.Peers[i].Packets = status.Packets(m.Cluster.Mesh.LossTotals(p.Name))
		}
	}
	host := m.hostFacts()
	host.Unroutable = unroutable(m.claims.Settings(), s.Peers)
	s.Judgement, s.Missing, s.FIFOs = host.Judge(s.Node, s.Judgement), host.Missing, host.FIFOs
	s.Judgement = m.contacts(s.Members).Explain(s.Judgement)
	if c := m.claims.Settings().Config.Cluster; c != nil && c.Veto {
		s.Judgement = diagnose.AcceptVeto(s.Judgement, s.Failover)
	}
	if file := status.MembersOf(m.claims.Settings().Node.Members); s.Members != nil && !slices.Equal(file, s.Members.List) {
		s.Members.File = file
	}
	if !m.Reloads.At.IsZero() {
		s.Reload = &status.Reload{
			Asked: m.Reloads.Asked, Done: m.Reloads.Done, AgeMS: now.Sub(m.Reloads.At).Milliseconds(), Error: m.Reloads.Why,
		}
	}
	s.EditedFile = host.Edit.File
	if m.Reloads.Stayed > 0 {
		s.TakeOver = &status.TakeOver{Refused: m.Reloads.Stayed, Error: m.Reloads.StayWhy}
	}
	for i := range s.Claims {
		s.Claims[i].Moves = m.Records.Moves[s.Claims[i].Name]
	}
	s.Mended = m.Host.Repairs.Snapshot()
	if m.Host.Gate != nil && m.Host.Gate.Mended() > 0 {
		s.Mended = append(s.Mended, status.Mended{What: "gate", Count: m.Host.Gate.Mended()})
	}
	s.BFD = m.Trackers.Sessions()
	if s.Witness != nil {
		s.Witness.Requests = m.Cluster.Requests.Snapshot()
	}
	if c := m.Cluster.Expiry.Certificate.Load(); c != nil {
		s.Certificates = append(s.Certificates, *c)
	}
	s.Scripts, s.Metrics, s.API = m.Trackers.Scripts(), m.metrics.Status(), m.api.Status()
	if m.opt.Keepalived != nil {
		s.Problems = slices.Clone(s.Problems)
		for i := range s.Problems {
			s.Problems[i].Next = unitname.Remedy(s.Problems[i].Next)
		}
	}
	return s
}

// contacts returns the facts that may explain why members are unreachable. agreed is nil in a mode without an agreed list of members.
func (m *Monitor) contacts(agreed *status.Members) diagnose.Contacts {
	self := m.claims.Settings().Self
	c := member.Contacts(self.Name, m.Cluster.Mesh)
	c.Address = self.Addr
	c.AwaitsJoin = m.AwaitsJoin.Load()
	if claims := m.claims.Settings().Node.Claims; len(claims) > 0 {
		c.FirstClaim = claims[0].Name
	}
	if agreed == nil {
		return c
	}
	for _, listed := range agreed.List {
		if listed.Witness {
			c.Witnesses = append(c.Witnesses, listed.Name)
		}
		if listed.Name == self.Name && listed.Address != self.Addr.String() {
			c.MovedTo, _ = netip.ParseAddr(listed.Address) // it was printed from an address
			local, err := vip.LocalAddresses()
			c.LacksMovedTo = err == nil && !slices.Contains(local, c.MovedTo)
		}
	}
	return c
}
