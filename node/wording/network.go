package wording

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/vrrp"
)

// This file has the messages about what a node sees on the network: ARP answers, VRRP adverts, and the mesh over which members exchange
// reports. It has only text: package node decides which sentence applies. Each is registered under a stable code (see catalog.go). plain is
// a fixed sentence, and with1 to with4 return a function that takes that many values to fill in.

// The messages about other hosts that answer ARP or neighbour discovery for a VIP.
//
//nolint:gochecknoglobals // a table
var (
	TakesDespiteARP   = plain("takes-despite-arp", "this node takes the VIP anyway once it has permission")
	WaitsWhileARP     = plain("waits-while-arp", "this node does not take the VIP while that host answers for it")
	WaitsForARPAtMost = with1[time.Duration]("waits-for-arp-at-most",
		"with nopreempt this node waits until that host stops answering, but for at most %v")
	WaitsForARPOrPeer = with1[string]("waits-for-arp-or-peer",
		"this node waits until that host stops answering, or until %s is reachable")
	StrangerAnswersARP = plain("stranger-answers-arp", "another host answers for the VIP although no holder is known")
	ProbeFails         = plain("probe-fails", "cannot ask by ARP or neighbour discovery whether another host uses the VIPs")
	AddressConflict    = plain("address-conflict", "another host uses the VIP")
	ConflictIgnored    = with2[string, netip.Addr]("conflict-ignored", "%s is using %s too: plain VRRP does not resolve address conflicts")
	ConflictPersists   = with2[string, netip.Addr]("conflict-persists",
		"%s is using %s too. The conflict keeps recurring, so this node has stopped sending gratuitous ARP in response. "+
			"If that host is a peer, the node with the lower fencing token releases the VIP. "+
			"If that host is not a peer, you have to find it and stop it")
	ConflictOpposed = with2[string, netip.Addr]("conflict-opposed",
		"%s is using %s too, so this node sends gratuitous ARP again. If that host is a peer, "+
			"the node with the lower fencing token releases the VIP. If that host is not a peer, you have to find it and stop it")
)

// The messages about VRRP adverts and changes of state.
//
//nolint:gochecknoglobals // a table
var (
	AdvertDiscarded = plain("advert-discarded", "advert discarded")
	DiscardedFrom   = with2[netip.Addr, string]("discarded-from", "from %v: %s")
	StateChange     = with2[vrrp.State, vrrp.State]("state-change", "%v -> %v")
	AdvertFrom      = with2[netip.Addr, uint8]("advert-from", "from %v, priority %d")
	HigherAdvert    = plain("higher-advert",
		"an advert of a higher priority has arrived; this node does not step down for that alone")
	AskingPeers = with1[Phrase]("asking-peers", "%s; asking the peers")
)

// The messages about other members, and the answers to their requests.
//
//nolint:gochecknoglobals // a table
var (
	MemberUnreachable = plain("member-unreachable", "member unreachable")
	MemberReachable   = plain("member-reachable", "member reachable")
	UnknownClaim      = plain("unknown-claim", "no such instance or sync group here")
	NotHeldHere       = with1[string]("not-held-here", "this node does not hold the VIP (phase: %s)")
	UnknownRequest    = with1[arbiter.RequestKind]("unknown-request", "this version of solovip does not support requests of type %d")
	VoterWithoutDisk  = with1[string]("voter-without-disk", "%s (it cannot store its state)")
)

// The pieces of evidence about who holds a VIP, as the status and the fencing history list them.
//
//nolint:gochecknoglobals // a table
var (
	LastAdvert       = with1[uint8]("last-advert", "last advert, priority %d")
	AnswersFor       = with1[string]("answers-for", "answers for %s")
	ReferenceAnswers = with1[string]("reference-answers", "answers: %s")
	PeerHolds        = with2[arbiter.Token, uint8]("peer-holds", "holds the VIP, token %d, priority %d")
	PeerDoesNotHold  = with2[arbiter.Token, uint8]("peer-does-not-hold", "does not hold the VIP, highest known token %d, priority %d")
	PeerUnreachable  = plain("peer-unreachable", "unreachable, both directly and through other members")
	PeerUnreported   = plain("peer-unreported", "has not reported on this VIP yet")
)
