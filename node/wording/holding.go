package wording

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
)

// This file has the messages about taking, keeping and releasing a claim. A claim's holder is the node that has it, and a fencing token is
// a number that grows with each new holding.
//
// There is only text here: package node decides which sentence applies. Each is registered under a stable code (see catalog.go). plain is a
// fixed sentence, and with1 to with4 return a function that takes that many values to fill in.

// The reasons why a node may not hold a claim, and (KnownBy...) the ways in which it knows who does.
//
//nolint:gochecknoglobals // a table
var (
	DaemonStops            = plain("daemon-stops", "the daemon is stopping")
	InStandby              = plain("in-standby", "this node is in standby mode, until `solovip standby off`")
	InstancesMovedAway     = plain("instances-moved-away", "a reload has moved the instances of this resource group to other groups")
	ChangedByReload        = plain("changed-by-reload", "a reload has removed or changed this resource group")
	StateNotStored         = with1[string]("state-not-stored", "this node's state cannot be stored (%s)")
	InstanceStillReleasing = with1[string]("instance-still-releasing", "another resource group is still releasing %s")
	PausedHere             = with1[string]("paused-here", "its guarded services are paused here, until `solovip guard resume %s`")
	KnownByMesh            = with2[arbiter.Path, time.Duration]("known-by-mesh", "reported over the mesh, %v, %v ago")
	KnownByRecord          = with2[string, time.Duration]("known-by-record", "%s, renewed %v ago")
	KnownByAdvert          = with1[time.Duration]("known-by-advert", "vrrp advert, %v ago")
)

// The reasons why a backup does not take over.
//
//nolint:gochecknoglobals // a table
var (
	PreemptionWaits        = plain("preemption-waits", "preemption is waiting until the lower-priority master gives up the VIP")
	NotTakenWithoutAdverts = plain("not-taken-without-adverts", "adverts are missing, but this node does not take the VIP")
	NobodyCanPermit        = plain("nobody-can-permit",
		"no holder is known, and neither the witness nor a majority of the members can give this node permission")
	FailbackWaits = plain("failback-waits",
		"leaving the VIP to its holder for now, although this node has the higher priority")
	AskingForHandover = plain("asking-for-handover", "asking for a handover")
	KeptByOperator    = with2[string, string]("kept-by-operator",
		"%s keeps the VIP because an operator has moved it, although this node has the higher priority. To move it back, "+
			"run `solovip handover %s` on %[1]s")
	KeptForFinding = with2[string, readiness.Finding]("kept-for-finding", "%s keeps the VIP, because on this node %v")
	KeptForLink    = with2[string, string]("kept-for-link",
		"%s keeps the VIP, because solovip cannot confirm that clients can reach this node on %s")
	KeptForLoss = with2[string, Phrase]("kept-for-loss",
		"%s keeps the VIP, because this node's network port seems to lose packets. `%s` moves it anyway")
	KeptForStart = with1[string]("kept-for-start", "%s keeps the VIP, because the guarded services are not up yet on this node")
	KeptForNow   = with4[string, time.Duration, Phrase, Phrase]("kept-for-now",
		"%s keeps the VIP for another %v, because %s. `%s` ends the wait")
	KeptUntilTrial = with3[string, time.Duration, string]("kept-until-trial",
		"%s keeps the VIP for another %v, because the service has failed on this node. After that, this node tries once more. "+
			"After a repair, `solovip guard resume %s` on this node ends the wait")
	KeptUntilResume = with2[string, string]("kept-until-resume",
		"%s keeps the VIP, because the service has failed on this node. "+
			"After a repair, `solovip guard resume %s` on this node ends the wait")
	HandoverTo         = with2[string, string]("handover-to", "solovip handover %s --to %s")
	NotHealthyForLong  = plain("not-healthy-for-long", "this node has not been healthy for long enough")
	TakeHasFailed      = with1[string]("take-has-failed", "this node failed to take the VIP earlier (%s)")
	ProbablyOverloaded = plain("probably-overloaded", "the service is probably overloaded")

	LinkOf = with1[string]("link-of", "the link of %s")
)

// The messages about taking a claim.
//
//nolint:gochecknoglobals // a table
var (
	TokenUsed = with1[arbiter.Token]("token-used",
		"this node cannot take the VIP with fencing token %d, because that token has already been used")
	TakeFailsOnDisk   = plain("take-fails-on-disk", "cannot take the VIP: the fencing token cannot be stored")
	TakeCancelled     = plain("take-cancelled", "the takeover was cancelled before this node added the VIP")
	NowHolding        = plain("now-holding", "holding the VIP")
	AddressesNotAdded = plain("addresses-not-added", "the addresses cannot be added")
	OtherBecameMaster = plain("other-became-master", "another node has become master meanwhile")
)

// The messages about handovers and releases, and the reasons for refusing a handover.
//
//nolint:gochecknoglobals // a table
var (
	WouldDependOnHolder = with2[string, string]("would-depend-on-holder",
		"after a move, %s would lose the VIP if %s failed, whereas %[2]s can keep the VIP on its own")
	ReleasedInVain = plain("released-in-vain",
		"the previous holder released the VIP for this node, but this node did not get permission to take it")
	TokenNotStored    = plain("token-not-stored", "the fencing token cannot be stored")
	PeerServesBetter  = with2[readiness.Finding, string]("peer-serves-better", "%v, and %s would serve better")
	PriorityNotHigher = with2[uint8, uint8]("priority-not-higher",
		"the requesting node's priority (%d) is not higher than the holder's (%d)")
	NotANode         = with1[string]("not-a-node", "%s cannot hold the VIP")
	WitnessCatchesUp = plain("witness-catches-up", "the witness has just come back, and is still learning who holds which VIP")
	LeaseInDoubt     = plain("lease-in-doubt",
		"this node does not know yet whether the witness has granted its last lease request, "+
			"and cannot vote for another node until it knows")
	FormerMayStillStop  = plain("former-may-still-stop", "the guarded services of the previous holder may still be stopping")
	AnotherAsksFirst    = with1[string]("another-asks-first", "%s is asking for the VIP too, and has precedence")
	HandedToHigher      = with3[string, uint8, uint8]("handed-to-higher", "handed over to %s, whose priority %d is higher than %d")
	LettingGo           = plain("letting-go", "releasing the VIP")
	ExpiredDuring       = with1[Phrase]("expired-during", "the permission has expired (%s)")
	AddressesNotRemoved = plain("addresses-not-removed", "the addresses cannot be removed")
)
