package wording

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
)

// This file has the answers that operators get to their commands. It has only text: package node decides which sentence applies. Each is
// registered under a stable code (see catalog.go). plain is a fixed sentence, and with1 to with4 return a function that takes that many
// values to fill in. In the names, a "station" is a host that answers ARP for a VIP, and a "stranger" is a member that sends with a
// different mesh key.

// The answers to commands that move or fence a VIP, or change the members. The names that end in NotOff refuse a command for which the
// operator has confirmed that a host is powered off, because packets show that it is not.
//
//nolint:gochecknoglobals // a table
var (
	NobodyKnown  = plain("nobody-known", "no known node")
	NotTheHolder = with2[string, string]("not-the-holder",
		"this node does not hold %s (it is held by %s): run this command on the holder")
	HoldsAlready         = with2[string, string]("holds-already", "%s already holds %s: nothing has changed")
	OrderTooLate         = plain("order-too-late", "the handover request reached the daemon too late; nothing was done")
	HandoverLeaseInDoubt = with1[string]("handover-lease-in-doubt",
		"the witness does not answer, and may still have this node's lease for %s, so no other node could take over; "+
			"try again once the witness answers")
	HandoverUnstoppable = with3[string, Phrase, string]("handover-unstoppable",
		"%s stays on this node, because %s; `solovip fence now %s` kills the services and moves the VIP")
	NoSuccessor       = with1[string]("no-successor", "no other node is ready to take %s: `solovip status` shows why")
	TakeoverWouldFail = with2[string, readiness.Finding]("takeover-would-fail",
		"a takeover would fail on %s, because %v; fix that first, or move the VIP anyway with `solovip standby on`")
	OperatorHandsOver = plain("operator-hands-over", "an operator requested a handover")
	ReleasingToAny    = with1[string]("releasing-to-any", "releasing %s: the first node that notices the release takes over")
	HandingOver       = with2[string, string]("handing-over", "handing %s over to %s")
	NoSuchClaim       = with2[string, string]("no-such-claim", "there is no instance or sync group %q; the names are: %s")
	NoSuchNode        = with2[string, string]("no-such-node", "there is no node %q in the cluster; the nodes are: %s")
	PeerWouldNotTake  = with3[string, string, string]("peer-would-not-take", "%s would not take %s: %s")
	MemberAtVIP       = with2[string, string]("member-at-vip",
		"nothing was changed: %s is a VIP of %s, which moves between the nodes, so it cannot be the address of a member; "+
			"give the host's own address instead")
	StationNotOff = with1[string]("station-not-off",
		"%s. That host is therefore not off: power it off, or remove the VIP from it. If a member holds the VIP there, "+
			"then either it has a different mesh key or cluster name, or this node was removed from the cluster. "+
			"Run `solovip member list` on that host, and if the list does not include this node, "+
			"add this node again with `solovip member add` there")
	ProbingFirst = with1[string]("probing-first",
		"adverts from %s are arriving, so this node is checking with ARP which host has the VIP; try again in a second")
	AdvertiserNotOff = with3[string, string, string]("advertiser-not-off",
		"%s is not off: it sends adverts as the master of %s. Stop it first. "+
			"If that host really is powered off and the adverts are forged, run `solovip take --forged %s`")
	HasItAlready       = with2[string, string]("has-it-already", "this node already has %s (phase: %v)")
	NoPermissionInVRRP = plain("no-permission-in-vrrp",
		"in mode vrrp nobody needs permission: a backup takes the VIP when no adverts arrive")
	UnlessReleaseForged = with2[string, string]("unless-release-forged",
		"%s; if that host really is powered off and its packets are forged, run `solovip take --forged %s`")
	HeldByAdvertiser = with4[string, string, Phrase, string]("held-by-advertiser",
		"%s holds %s (%s): if that host is in fact powered off and its adverts are forged, run `solovip take --forged %s`")
	HeldByPeer = with4[string, string, Phrase, string]("held-by-peer",
		"%s holds %s (%s): to move the VIP, run `solovip handover %s` on that node")
	UnlessKeyForged = with2[string, string]("unless-key-forged",
		"%s; if that host really is powered off and these packets are forged, run `solovip take --forged %s`")
	AlsoNotConfirmedOff = with1[string]("also-not-confirmed-off",
		"%s is unreachable too, and you have not confirmed that it is powered off")
	ClearedByTakeover      = plain("cleared-by-takeover", "forced takeover by an operator")
	CannotTake             = with2[string, string]("cannot-take", "this node cannot take %s: %s")
	ConfirmedOff           = with1[string]("confirmed-off", "an operator has confirmed that these members are powered off: %s")
	ForcedWithAllReachable = plain("forced-with-all-reachable", "an operator requested the takeover, and all members are reachable")
	ForcedTakeover         = plain("forced-takeover", "forced takeover: this node takes the VIP without permission")
	TakingByForce          = with2[string, Phrase]("taking-by-force",
		"taking %s: %s; the forced takeover ends by itself when the witness or enough members answer again")
	NoClusterBlock = plain("no-cluster-block", "no cluster block is configured here")
	MembersByFile  = with1[arbiter.Mode]("members-by-file",
		"in mode %v the cluster block alone defines the members: edit that block, then run `solovip reload`")
	StrangerNotOff = with1[string]("stranger-not-off",
		"%s is not off: it is sending packets with a different mesh key, and may hold a VIP. "+
			"Run `solovip join` on that host or on this node, so that both have the same key")
	ReachableNotOff = with1[string]("reachable-not-off",
		"%s is reachable, so it is not off: to change the members use `solovip member add`, `remove` or `replace` there; "+
			"to start a new cluster, stop solovip on all other nodes first")
	NotConfirmedOff = with1[string]("not-confirmed-off",
		"%s is unreachable, and you have not confirmed that it is powered off")
	StandbyOff              = plain("standby-off", "standby mode is off: this node takes VIPs again")
	StandbyOn               = plain("standby-on", "standby mode is on: this node hands over its VIPs, and takes none")
	ByOperator              = plain("by-operator", "requested by an operator")
	FencedAgain             = plain("fenced-again", "fenced again by an operator")
	FencedByOperator        = plain("fenced-by-operator", "an operator fenced this node")
	FencingWithoutSuccessor = with1[string]("fencing-without-successor",
		"fencing %s: this node releases it now, and will not take it again until `solovip fence clear`; "+
			"NO other node is known to be ready to take over")
	FencingWithSuccessor = with2[string, string]("fencing-with-successor",
		"fencing %s: this node releases it now in favour of %s, and will not take it again until `solovip fence clear`")
	FencingBackup = with1[string]("fencing-backup",
		"this node does not hold %s, and will not take it until `solovip fence clear`")
	StillReleasing = with2[string, string]("still-releasing",
		"%s is still being released: `solovip fence why %s` shows what the release is waiting for")
	ClearedByOperator  = plain("cleared-by-operator", "an operator cleared the fencing")
	NothingToClear     = plain("nothing-to-clear", "this node is not fenced, so there is nothing to clear")
	ClearedFencings    = with1[string]("cleared-fencings", "no longer fenced: %s")
	AndRestrained      = with3[string, string, Phrase]("and-restrained", "%s; %s: %v")
	OtherReleaseNotOff = with3[string, string, string]("other-release-not-off",
		"%s is not off, and may hold a VIP: %s; on %[1]s: %[3]s")
)

// The answers to `solovip guard pause` and `resume`.
//
//nolint:gochecknoglobals // a table
var (
	NoGuards        = with1[string]("no-guards", "%s has no guarded services")
	TakesWhenSteady = with1[string]("takes-when-steady",
		"this node can take %s again once its guarded services have been running for 30 s")
	FailureForgotten = with1[string]("failure-forgotten",
		"the service failure on this node is cleared, so it may take %s again")
	ResumeElsewhere = with2[string, string]("resume-elsewhere",
		"the guarded services of %s are not paused here, but have failed on %s: repair them, then run this command on that node")
	NothingToPause = with1[string]("nothing-to-pause",
		"%s starts and stops no service, so there is nothing to pause. Before you work on this node, run `solovip standby on`")
	NotPaused          = with1[string]("not-paused", "the guarded services of %s are not paused")
	Resumed            = with1[string]("resumed", "the guarded services of %s are monitored again")
	PauseTooLong       = with1[time.Duration]("pause-too-long", "a pause can last at most %v")
	PauseDuringMove    = with1[string]("pause-during-move", "%s is moving to or from this node: try again when the move is over")
	PauseWithoutHolder = with1[string]("pause-without-holder",
		"no node holds %s, so its guarded services are not running and cannot be paused")
	PauseOnHolder  = with2[string, string]("pause-on-holder", "the guarded services of %s run on %s: pause them there")
	PauseBegins    = plain("pause-begins", "an operator pauses the monitoring of the guarded services")
	Lasting        = with1[time.Duration]("lasting", "for %v")
	PausedOnBackup = with2[string, time.Duration]("paused-on-backup",
		"the guarded services of %s are paused for %v: this node does not start them, and does not take the VIP")
	PausedOnHolder = with2[string, time.Duration]("paused-on-holder",
		"the guarded services of %s are paused for %v: this node neither starts nor stops them while it holds the VIP")
	PauseOver = plain("pause-over", "the pause is over: solovip monitors the guarded services again")
)

// The messages of a live upgrade, in which a new process takes over without releasing the VIPs. Most say why it has to wait.
//
//nolint:gochecknoglobals // a table
var (
	StartingOrStopping   = plain("starting-or-stopping", "the daemon is starting or stopping")
	ReloadMovesInstances = plain("reload-moves-instances", "a reload is still moving instances to other resource groups")
	BeingTakenOrReleased = with1[string]("being-taken-or-released", "%s is being taken or released")
	HeldInPart           = with2[string, string]("held-in-part",
		"this node holds %s, but without %s; configure the same instances and sync groups on all nodes first")
	ServicesNotAllUp = with1[string]("services-not-all-up", "the guarded services of %s are not all running")
	InGroup          = with2[string, string]("in-group", "resource group %s: %s")
	Adopted          = plain("adopted", "this node keeps the VIP that the previous solovip process left in place")
	VoteIsNeeded     = with1[string]("vote-is-needed",
		"%s needs this node's vote to keep its VIPs: wait until the other members are back, "+
			"or risk an outage with `systemctl restart solovip`")
)
