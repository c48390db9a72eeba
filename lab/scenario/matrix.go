package scenario

import (
	"fmt"
	"time"

	"github.com/solovip/solovip/lab/verify"
)

// MatrixTraffic returns the kinds of traffic in the matrix.
func MatrixTraffic() []Traffic {
	return []Traffic{VRRPAdverts, MeshTraffic, WitnessTraffic, ARPTraffic, AllTraffic}
}

// MatrixPeers returns the hosts from which the matrix separates the holder n1: the other node, the witness and the
// client.
func MatrixPeers() []string { return []string{"n2", "w1", "c1"} }

// Meaningless says why the matrix does not block a kind of traffic between n1 and a peer: there is no such traffic.
// Empty: the matrix blocks it.
func Meaningless(traffic Traffic, peer string) string {
	switch {
	case peer == "c1" && traffic != ARPTraffic && traffic != AllTraffic:
		return "clients do not send or receive this kind of traffic"
	case peer == "w1" && traffic == VRRPAdverts:
		return "a witness does not take part in VRRP"
	case peer == "n2" && traffic == WitnessTraffic:
		return "nodes send witness requests only to the witness, not to each other"
	}
	return ""
}

// matrix returns a scenario for each kind of traffic between the holder n1 and each kind of peer, blocked in each
// direction, as far as there is such traffic.
func matrix() []Scenario {
	var all []Scenario
	for _, peer := range MatrixPeers() {
		for _, traffic := range MatrixTraffic() {
			if Meaningless(traffic, peer) != "" {
				continue
			}
			for _, way := range []Way{Both, Out, In} {
				all = append(all, blocked(traffic, way, peer))
			}
		}
	}
	return all
}

func blocked(traffic Traffic, way Way, peer string) Scenario {
	between := map[Way]string{Both: "n1-" + peer, Out: "n1-to-" + peer, In: peer + "-to-n1"}[way]
	block := Step{Do: Block, Host: "n1", Peer: peer, Traffic: traffic, Way: way}
	const lasts = 8 * time.Second // more than two master-down intervals
	return Scenario{
		Name:  fmt.Sprintf("block-%s-%s", traffic, between),
		Text:  block.String() + " for 8 s; the holder should not change",
		Hosts: TwoNodes(), Claims: usualClaims(),
		Steps: append(begin("n1"),
			block,
			Step{Do: Hold, For: lasts},
			Step{Do: Unblock, Host: "n1", Peer: peer},
			Step{Do: Await, Event: Alone, Host: "n1", For: time.Second, Within: 20 * time.Second},
		),
		Expect: blockedExpect(traffic, way, peer),
	}
}

// blockedExpect returns the expected results. The holder stays. A client that cannot ask gets no answer, and no system
// can change that. In modes without permission two nodes hold if the other node hears nothing from the holder.
func blockedExpect(traffic Traffic, way Way, peer string) map[System]verify.Expect {
	const blip = 250 * time.Millisecond // what a busy machine may add
	stays := verify.Expect{Stays: true, Nobody: blip, Unserved: 2 * blip, Holder: "n1"}
	splits := verify.Expect{TwoAtLeast: time.Second, TwoAtMost: time.Hour, Holder: "n1"}
	permitted := stays
	permitted.Ledger = "none"
	expect := map[System]verify.Expect{Lease: permitted, Quorum: permitted, Bucket: permitted}
	switch {
	case peer == "c1":
		unheard := verify.Expect{Stays: true, NobodyAtLeast: 7 * time.Second, Holder: "n1"}
		expect[Keepalived] = unheard
		unheard.Ledger = "none"
		expect[Lease], expect[Quorum], expect[Bucket] = unheard, unheard, unheard
	case peer == "w1" && traffic == WitnessTraffic:
		delete(expect, Quorum) // its witness only votes
	case peer == "w1" && traffic == MeshTraffic:
		delete(expect, Bucket) // its store is no member of the mesh
	case peer == "n2":
		expect[Veto] = stays
		if traffic == MeshTraffic {
			break // plain VRRP has no mesh
		}
		expect[VRRP], expect[Keepalived] = stays, stays
		if way != In && traffic != ARPTraffic { // n2 hears no advert
			expect[VRRP], expect[Keepalived] = splits, splits
		}
		switch {
		case traffic == AllTraffic && way == Both:
			expect[Veto] = splits // because of on_isolation claim
		case traffic == AllTraffic && way == Out: // n2 takes, and n1 gives way when it hears that
			expect[Veto] = verify.Expect{TwoAtMost: blip, Moves: 2, Holder: "n1"}
		}
	}
	return expect
}
