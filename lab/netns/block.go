package netns

import (
	"fmt"
	"net"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/scenario"
)

// blocked is a direction in which the switch stops traffic. Packets from one host are dropped where they would leave
// the switch for the other one, including broadcasts.
type blocked struct{ from, to *host }

// chain returns the nftables chain for this, in the stage's own namespace.
func (b blocked) chain(port string) *nftables.Chain {
	return &nftables.Chain{
		Name: b.from.Name + "-" + port, Table: labTable(nftables.TableFamilyNetdev), Type: nftables.ChainTypeFilter,
		Hooknum: nftables.ChainHookEgress, Priority: nftables.ChainPriorityFilter, Device: port,
	}
}

// directions returns the directions that a Block or Unblock step affects.
func (n *network) directions(step scenario.Step) []blocked {
	a, b := n.hosts[step.Host], n.hosts[step.Peer]
	out, in := blocked{a, b}, blocked{b, a}
	switch step.Way {
	case scenario.Out:
		return []blocked{out}
	case scenario.In:
		return []blocked{in}
	case scenario.Both:
	}
	return []blocked{out, in}
}

// block makes the switches stop a kind of traffic between two hosts, in one or both directions.
func (n *network) block(step scenario.Step) error {
	conn, err := nftables.New()
	if err != nil {
		return fmt.Errorf("cannot connect to nftables on the lab's switch: %w", err)
	}
	conn.AddTable(labTable(nftables.TableFamilyNetdev))
	for _, d := range n.directions(step) {
		for _, c := range d.to.cables {
			chain := conn.AddChain(d.chain(c.port))
			from := d.from.cables[min(c.network, len(d.from.cables)-1)].mac
			for _, match := range frames(step.Traffic) {
				conn.AddRule(&nftables.Rule{
					Table: chain.Table, Chain: chain,
					Exprs: append(append(comesFrom(from), match...), &expr.Verdict{Kind: expr.VerdictDrop}),
				})
			}
		}
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("cannot block %s traffic between %s and %s: %w", step.Traffic, step.Host, step.Peer, err)
	}
	n.blocked = append(n.blocked, n.directions(step)...)
	return nil
}

// unblock ends everything that block has started between two hosts.
func (n *network) unblock(step scenario.Step) error {
	conn, err := nftables.New()
	if err != nil {
		return fmt.Errorf("cannot connect to nftables on the lab's switch: %w", err)
	}
	var left []blocked
	gone := map[blocked]bool{}
	for _, d := range n.blocked {
		if d != (blocked{n.hosts[step.Host], n.hosts[step.Peer]}) && d != (blocked{n.hosts[step.Peer], n.hosts[step.Host]}) {
			left = append(left, d)
			continue
		}
		for _, c := range d.to.cables {
			if !gone[d] {
				conn.DelChain(d.chain(c.port))
			}
		}
		gone[d] = true
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("cannot unblock the traffic between %s and %s: %w", step.Host, step.Peer, err)
	}
	n.blocked = left
	return nil
}

// muteTable has the chains that mute a host's ports.
func (h *host) muteTable() *nftables.Table {
	return &nftables.Table{Name: "mute-" + h.Name, Family: nftables.TableFamilyNetdev}
}

// mute makes the host's port at the switch of a link, or at each one, drop all frames in a direction. The host notices nothing.
func (h *host) mute(link string, way scenario.Way) error {
	conn, err := nftables.New()
	if err != nil {
		return fmt.Errorf("cannot connect to nftables on the lab's switch: %w", err)
	}
	table, drop := conn.AddTable(h.muteTable()), nftables.ChainPolicyDrop
	for _, c := range h.cables {
		for w, at := range map[scenario.Way]*nftables.ChainHook{scenario.In: nftables.ChainHookEgress, scenario.Out: nftables.ChainHookIngress} {
			if (link == "" || link == c.name) && (way == scenario.Both || way == w) {
				conn.AddChain(&nftables.Chain{
					Name: c.port + "-" + string(w), Table: table, Type: nftables.ChainTypeFilter,
					Hooknum: at, Priority: nftables.ChainPriorityFilter, Device: c.port, Policy: &drop,
				})
			}
		}
	}
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("cannot block the switch port of %s: %w", h.Name, err)
	}
	return nil
}

// unmute ends everything that mute has started.
func (h *host) unmute() error {
	conn, err := nftables.New()
	if err != nil {
		return fmt.Errorf("cannot connect to nftables on the lab's switch: %w", err)
	}
	conn.DelTable(conn.AddTable(h.muteTable())) // there may be none
	if err := conn.Flush(); err != nil {
		return fmt.Errorf("cannot unblock the switch port of %s: %w", h.Name, err)
	}
	return nil
}

// comesFrom matches frames from a sender.
func comesFrom(mac net.HardwareAddr) []expr.Any {
	const source = 6 // offset in an Ethernet header
	return []expr.Any{
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseLLHeader, Offset: source, Len: uint32(len(mac))},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: mac},
	}
}

// frames returns the conditions of the rules that together match this traffic on a wire.
func frames(traffic scenario.Traffic) [][]expr.Any {
	switch traffic {
	case scenario.ARPTraffic:
		return [][]expr.Any{isARP()}
	case scenario.AllTraffic:
		return [][]expr.Any{nil}
	case scenario.IPTraffic:
		return [][]expr.Any{isProtocol(unix.ETH_P_IP)}
	case scenario.VRRPAdverts, scenario.MeshTraffic, scenario.WitnessTraffic, scenario.UnaskedTraffic:
	}
	var rules [][]expr.Any
	for _, match := range (hook{}).matches(traffic) {
		rules = append(rules, append(isProtocol(unix.ETH_P_IP), match...))
	}
	return rules
}
