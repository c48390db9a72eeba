package executor

import (
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
)

// The node emits its actions claim by claim: arm the gate of claim A, add the addresses of A, arm the gate of B, and so on. With hundreds
// of claims, one system call for each action would delay the renewals for too long. This file regroups the actions so that those of one
// type follow each other, and can be carried out as a batch.

// order returns the actions in the order in which they are to be carried out. It holds back those that can be batched, until it reaches an
// action that depends on them. All other actions keep their order.
func order(actions []node.Action) []node.Action {
	var gates, addresses, announcements, probes, voteRequests []node.Action
	all := make([]node.Action, 0, len(actions))
	// flushAddresses puts all gates before all addresses, because no address may be on the host without a deadline (S6).
	flushAddresses := func() {
		all = append(append(all, gates...), addresses...)
		gates, addresses = nil, nil
		all = append(all, voteRequests...)
		voteRequests = nil
	}
	// flushAll puts the announcements last, because they send the clients to the addresses.
	flushAll := func() {
		flushAddresses()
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
			// An advert with priority 0 invites a backup to take over, so the instance's addresses have to be off first. If a reload has
			// taken the instance out of its group, it is the group's AddAddresses that removes them.
			if a.Packet.Priority == vrrp.PriorityLeaving {
				flushAddresses()
			}
		case node.Question:
			// A Question is a request to other members. If many claims get their permission from those members' votes, there is a request
			// for votes (RequestPromise) between each gate and the next. If each request flushed the actions before it, every gate would
			// need a transaction of its own. So these requests are held back too.
			if a.Request.Kind == arbiter.RequestPromise && len(actions) > ArmTogether {
				voteRequests = append(voteRequests, action)
				continue
			}
			// Most requests tell a peer something about this node, such as that it has released a claim, which must be true by then.
			// RequestHolds only asks what the peer holds.
			if a.Request.Kind != arbiter.RequestHolds {
				flushAll()
			}
		case node.AskWitness:
			// This request renews the leases at the witness, the host that stores them. After a reload, it may also tell the other nodes
			// that they can take over sooner, so the gates must have their new deadlines first (S22). The announcements stay held back,
			// because a thousand of them would delay the renewal.
			flushAddresses()
		case node.Tell, node.Stopped: // these change nothing on the host, and need not end a batch
		default: // any other action may depend on everything before it
			flushAll()
		}
		all = append(all, action)
	}
	// The node's timeout for the results of the ARP probes is already running, and has little time to spare. So the probes go ahead of the
	// actions that are still held back.
	all = append(all, probes...)
	flushAll()
	return all
}

// batch returns how many actions at the start of the list are carried out together. That is 1 unless their type can be batched.
func batch(actions []node.Action) int {
	return max(leading[node.ArmGate](actions), leading[node.AddAddresses](actions), leading[node.ProbeAddresses](actions),
		min(len(actions), 1))
}

// leading returns how many actions in a row, from the start of the list, have the type A.
func leading[A node.Action](actions []node.Action) int {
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
