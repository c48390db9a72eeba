package tryout

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/standing"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file predicts what a reload would mean for the clients of this node: which VIPs and virtual servers they would lose, and whether
// another node would take over the claims that this node releases.

// placement says where a configuration puts an address, and whether the host accepts packets for it.
type placement struct {
	link    string // the interface; empty for a static address
	dropped bool   // no_accept or vrrp_strict drops the packets to the address
}

func placements(s *settings.Settings) map[netip.Addr]placement {
	all := map[netip.Addr]placement{}
	for _, a := range s.Config.Static.Addresses {
		all[a.Prefix.Addr()] = placement{}
	}
	for _, c := range s.Claims {
		for _, a := range c.Addresses {
			dropped := slices.ContainsFunc(c.Routed, func(r vip.Address) bool { return r.Prefix == a.Prefix })
			all[a.Prefix.Addr()] = placement{a.Interface, dropped}
		}
	}
	return all
}

// noteAddresses reports a loss for each VIP that this node holds, and that clients would no longer reach.
func (t *trial) noteAddresses() {
	before := placements(t.Running)
	after := placements(t.Next)
	for _, c := range t.Claims {
		if !c.Held {
			continue
		}
		for _, a := range t.Running.Claims[c.Name].Addresses {
			addr := a.Prefix.Addr()
			stops := fmt.Sprintf("this node STOPS SERVING %v", addr)
			switch next, stays := after[addr]; {
			case !stays:
				t.loss(stops)
			case next.dropped && !before[addr].dropped:
				t.loss(stops + ", because no_accept or vrrp_strict drops the packets to that VIP")
			case next.link != before[addr].link && isOffNetwork(next.link, addr):
				t.loss(stops + " on " + a.Interface + ": the VIP moves to " + next.link + ", which has no address in that network")
			}
		}
	}
}

// noteVirtualServers reports a loss for each IPVS service that has clients on this node, and that the next configuration lacks.
func (t *trial) noteVirtualServers() {
	stays := map[virtual.ServiceAddr]bool{}
	for _, server := range t.Next.Config.Virtual.Servers {
		for _, service := range server.Services {
			stays[service] = true
		}
	}
	held := map[netip.Addr]bool{}
	for name, c := range t.Running.Claims {
		for _, a := range c.Addresses {
			if t.claims[name].Held {
				held[a.Prefix.Addr()] = true
			}
		}
	}
	for _, server := range t.Running.Config.Virtual.Servers {
		for _, service := range server.Services {
			hasClients := held[service.Addr.Addr()] || (service.FWMark != 0 && len(held) > 0)
			if hasClients && !stays[service] {
				t.loss("this node STOPS SERVING the virtual server " + service.String())
			}
		}
	}
}

func claimOf(s *settings.Settings, name string) (node.ClaimConfig, bool) {
	i := slices.IndexFunc(s.Node.Claims, func(c node.ClaimConfig) bool { return c.Name == name })
	if i < 0 {
		return node.ClaimConfig{}, false
	}
	return s.Node.Claims[i], true
}

// isReleased reports whether the reload would make this node release the claim, if it holds it.
func (t *trial) isReleased(name string) bool {
	old, _ := claimOf(t.Running, name)
	next, remains := claimOf(t.Next, name)
	return !remains || !old.Same(next) || t.harms[name] == letsGo
}

// noteHolders reports, for each claim that this node holds, whether it would give the claim up and who would serve it then.
func (t *trial) noteHolders() {
	for _, c := range t.Claims {
		_, remains := t.Next.Claims[c.Name]
		switch {
		case !c.Held:
		case !remains:
			t.effect(c.Name + " is removed from this node: VIPs that move to a different resource group may be down for a moment")
		case t.harms[c.Name] == failsService:
			t.serviceLoss(c.Name, "the guarded service of "+c.Name+" FAILS here, and "+t.successor(c))
		case t.harms[c.Name] == letsGo && !t.isRelieved(c):
			t.loss("this node releases " + c.Name + ", and " + t.successor(c))
		case t.isReleased(c.Name) && t.isRelieved(c):
			t.effect("this node releases " + c.Name + " to apply the change, and " + t.successor(c))
		// The VIP comes back by itself. This is not counted as a loss, because nothing may delay the repair of an outage.
		case t.isReleased(c.Name) && c.Down:
			t.effect("this node releases " + c.Name + " to apply the change, and then takes it again")
		case t.isReleased(c.Name):
			t.loss("this node releases " + c.Name + " to apply the change, and no node serves it for a few seconds, " +
				"until this node takes it again")
		case t.harms[c.Name] == handsOver && t.isRelieved(c):
			t.effect("this node gives up " + c.Name + " because of the failed check, and " + t.successor(c))
		}
	}
}

// isRelieved reports whether another node would take the claim over. In plain VRRP mode nothing is known about other nodes, so a backup is
// assumed to exist.
func (t *trial) isRelieved(c standing.Claim) bool {
	return !t.Running.Node.Mode.Consults() || (c.Failover.Taker.Name != "" && c.Failover.Why == "")
}

// successor returns the end of a sentence that says who would take the claim over, or why nobody would.
func (t *trial) successor(c standing.Claim) string {
	switch {
	case !t.Running.Node.Mode.Consults():
		return "a backup takes over if there is one"
	case t.isRelieved(c):
		return c.Failover.Taker.Name + " takes over"
	case c.Failover.Led:
		return "NO OTHER NODE SERVES IT, because the VIP follows the service's leader, and no other node is the leader"
	}
	return "NO OTHER NODE SERVES IT: " + c.Failover.Why
}
