package executor

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
)

// order returns the actions in the order in which they are carried out. Gates, addresses, announcements and probes are held back
// until an action comes that has to wait for them. Hundreds of claims then need only a few system calls.
func order(actions []node.Action) []node.Action {
	var gates, addresses, announcements, probes, ballots []node.Action
	all := make([]node.Action, 0, len(actions))
	place := func() { // each address is added after its gate
		all = append(append(all, gates...), addresses...)
		gates, addresses = nil, nil
		all = append(all, ballots...)
		ballots = nil
	}
	announce := func() {
		place()
		all, announcements = append(all, announcements...), nil
	}
	for _, action := range actions {
		switch a := action.(type) {
		case node.ArmGate:
			gates = append(gates, action)
			continue
		case node.AddAddresses:
			addresses = append(addresses, action)
			continue
		case node.Announce:
			announcements = append(announcements, action)
			continue
		case node.ProbeAddresses:
			probes = append(probes, action)
			continue
		case node.SendAdvert:
			if a.Packet.Priority == vrrp.PriorityLeaving { // a reload may be taking its addresses off
				place()
			}
		case node.Question:
			if a.Request.Kind == arbiter.RequestPromise && len(actions) > ArmTogether { // each would part the gates around it
				ballots = append(ballots, action)
				continue
			}
			if a.Request.Kind != arbiter.RequestHolds { // that one says nothing about this node
				announce()
			}
		case node.AskWitness: // a renewal does not wait for a thousand announcements
			place()
		case node.Tell, node.Stopped:
		default: // it waits for everything before it
			announce()
		}
		all = append(all, action)
	}
	all = append(all, probes...) // the node waits only a little longer for them than they take
	announce()
	return all
}

// batch returns how many of the first actions are carried out together.
func batch(actions []node.Action) int {
	return max(run[node.ArmGate](actions), run[node.AddAddresses](actions), run[node.ProbeAddresses](actions), min(len(actions), 1))
}

// run returns how many of the first actions have the type A.
func run[A node.Action](actions []node.Action) int {
	if n := slices.IndexFunc(actions, func(a node.Action) bool { return !is[A](a) }); n >= 0 {
		return n
	}
	return len(actions)
}

func is[A node.Action](a node.Action) bool { _, is := a.(A); return is }

// as returns the actions that have the type A.
func as[A node.Action](actions []node.Action) []A {
	all := make([]A, 0, len(actions))
	for _, action := range actions {
		if a, is := action.(A); is {
			all = append(all, a)
		}
	}
	return all
}
