package wording

import (
	"time"
)

// This file has the sentences that predict what would happen if a member failed or were stopped. The holder is the node that has the VIP.
// There is only text here: package node works out the forecast. Each sentence is registered under a stable code (see catalog.go). plain is
// a fixed sentence, and with1 to with4 return a function that takes that many values to fill in. Those that take a Phrase add a
// qualification to it.

// The forecasts of what would happen to a VIP after the loss of a member.
//
//nolint:gochecknoglobals // a table
var (
	NoWitnessToLose    = plain("no-witness-to-lose", "no witness is configured: nothing would change")
	WouldNotTake       = with2[string, string]("would-not-take", "%s takes no VIP: %s")
	EvenFromLiveHolder = with1[Phrase]("even-from-live-holder",
		"%s, even if the peer is alive and holds the VIP, which would cause split brain")
	UnlessStillPermitted = with1[Phrase]("unless-still-permitted", "%s, unless the holder still has permission")
	PeerIsolationDecides = with1[Phrase]("peer-isolation-decides",
		"%s; the peer's on_isolation setting decides whether the peer takes the VIP too")
	PeerTakesItToo = with1[Phrase]("peer-takes-it-too",
		"%s; if the peer is only cut off and still running, it takes the VIP too, which causes split brain")
	NotAMember = plain("not-a-member",
		"this node is not a member of the cluster, so it cannot predict the outcome: run this command on a member")
	NoHolderKnown         = plain("no-holder-known", "no holder of the VIP is known")
	ButWouldNotServe      = with2[Phrase, string]("but-would-not-serve", "%s, but %s")
	ReadyOnlyInOtherGroup = plain("ready-only-in-other-group",
		"no other node is ready for this resource group; a node whose configuration puts these VIPs in a different resource group "+
			"would take them")
	NobodyReady        = plain("nobody-ready", "nobody would hold the VIP: no other node is ready to take it")
	NobodyWouldHold    = with1[string]("nobody-would-hold", "nobody would hold the VIP: %s")
	WouldTakeAfterStop = with2[string, string]("would-take-after-stop",
		"%s takes the VIP when the guarded services have stopped on %s")
	NobodyReadyAfterStop = with1[string]("nobody-ready-after-stop", "no other node would be ready to take the VIP from %s")
	ButNoBackup          = with1[Phrase]("but-no-backup", "%s, but nobody could take over from it")
	WouldFenceHolder     = with1[string]("would-fence-holder",
		"%s uses a fence agent to power off the holder, and takes the VIP once the power-off is verified (on_isolation fence)")
	WouldTakeThenStart = with3[string, string, time.Duration]("would-take-then-start",
		"%s takes the VIP after %s, and starts its guarded services %v later")
	WouldTake    = with2[string, string]("would-take", "%s takes the VIP after %s")
	WouldRelease = with3[string, time.Duration, string]("would-release", "%s releases the VIP within %v: %s")
	WouldKeepBy  = with2[string, string]("would-keep-by", "%s keeps the VIP %s")
	WouldKeep    = with1[string]("would-keep", "%s keeps the VIP")
	Between      = with2[time.Duration, time.Duration]("between", "%v to %v")
)

// The reasons why a failover would not work, or why stopping this host would interrupt a service.
//
//nolint:gochecknoglobals // a table
var (
	NoHolderOf         = with1[string]("no-holder-of", "no holder of %s is known")
	OnlyThisNodeServes = with2[string, string]("only-this-node-serves", "only this node could serve %s, because %s")
	NoOtherWouldServe  = with2[string, string]("no-other-would-serve", "no other node would serve %s, because %s")
	NobodyServes       = with1[string]("nobody-serves", "no node is known to serve %s")
	NoBackupKnown      = with1[string]("no-backup-known", "this node holds %s, and knows of no backup")
	MoveLeaderFirst    = with1[string]("move-leader-first",
		"this node holds %s: first move the leader role to another node, using the program that chooses the leader")
	HandoverWouldBeSlow = with1[string]("handover-would-be-slow",
		"the witness or %s has just started or reconnected, so a handover would take several seconds")
	BackupDoubtful = with2[string, string]("backup-doubtful",
		"%s. If that is normal on a backup, move the VIP first: solovip handover %s")
	BackupWorse = with2[string, string]("backup-worse", "%s. To accept that, move the VIP first: solovip handover %s")
	NoOtherNode = plain("no-other-node", "there is no other node")
)
