package wording

// This file has the messages about services with data, such as a replicated database. A node whose copy may be outdated must not take over:
// it "stays out" until it has rejoined as a replica, or an operator has cleared it. A guard is the configuration block by which solovip
// controls a service.
//
// There is only text here: package node decides which sentence applies. Each is registered under a stable code (see catalog.go). plain is a
// fixed sentence, and with1 to with4 return a function that takes that many values to fill in.

// The messages about services that run on every node, and are promoted to primary on the node that has the VIP.
//
//nolint:gochecknoglobals // a table
var (
	TwoPrimaries = with2[string, string]("two-primaries",
		"%s is running as a primary both on this node and on %s: stop the primary that has the older data")
	PrimaryElsewhere = with2[string, string]("primary-elsewhere", "this node does not take %s, because its primary is running on %s")
	ServerNotUp      = with1[string]("server-not-up", "%s is not running on this node")
	HeadStart        = with2[string, string]("head-start",
		"%s was the last node to run guard %s, so this node, which has just started, gives it the first chance to take the VIP")
	RoleUnknown           = with1[string]("role-unknown", "the role of %s on this node is not known yet")
	PrimaryMayBeElsewhere = with3[string, string, string]("primary-may-be-elsewhere",
		"%s may be running the primary of %s: configure the same guard on %[1]s, and start solovip there. "+
			"Only if %[1]s is powered off, run `solovip guard clear %[2]s` on %[3]s")
	NoPrimaryYet = with1[string]("no-primary-yet",
		"no node has a primary of %s yet: run `solovip guard clear %[1]s` on the node with the newest data")
)

// The messages about the replicated record of which node last ran a service, and so has the newest data.
//
//nolint:gochecknoglobals // a table
var (
	OwnRunForgotten = with1[string]("own-run-forgotten",
		"the cluster's records show that this node was the last to run %s, but its own state directory has no record of that")
	RanAfterThisNode   = with2[string, string]("ran-after-this-node", "%s has run %s more recently than this node")
	RanWithoutThisNode = with2[string, string]("ran-without-this-node", "%s has run %s without this node")
	OutUntilRejoined   = with1[Phrase]("out-until-rejoined",
		"%s: this node does not take over until its rejoin command has succeeded")
	OutUntilCleared = with2[Phrase, string]("out-until-cleared",
		"%s: this node does not take over until you run `solovip guard clear %s`")
	RejoinRuns        = with1[string]("rejoin-runs", "the rejoin command of %s is still running")
	GuardNeedsUpgrade = with2[string, string]("guard-needs-upgrade",
		"guard %s requires all members to be upgraded (not upgraded yet: %s)")
	RecordUnread    = with2[string, string]("record-unread", "%s may have run %s more recently than this node")
	StaysOut        = plain("stays-out", "this node will not take over: its data may be stale")
	ExclusionUnsure = with1[string]("exclusion-unsure",
		"this node released %s before the command had finished, so the other nodes may not have been marked as stale")
	OthersExcluded = with1[string]("others-excluded", "the other nodes will not take over %s until they have rejoined, "+
		"or you run `solovip guard clear` on them")
)

// The messages about rejoining as a replica, and the answers to the commands that change that record.
//
//nolint:gochecknoglobals // a table
var (
	RejoinFails     = plain("rejoin-fails", "this node has not rejoined yet")
	Rejoined        = plain("rejoined", "this node has rejoined as a replica")
	RejoinSucceeded = with1[string]("rejoin-succeeded", "the rejoin command of %s has succeeded")
	NoGuardStaysOut = with1[string]("no-guard-stays-out",
		"no guard of %s uses roles or stay_out, so no node is ever excluded because of stale data")
	GuardCleared = with1[string]("guard-cleared",
		"this node is no longer excluded from %s: it may take over with its current data")
	StartsUnread = with2[string, Phrase]("starts-unread",
		"starting %s here, although %s. The other nodes will not take over until they have rejoined, "+
			"or you run `solovip guard clear` on them")
	MayPromoteFirst        = with1[string]("may-promote-first", "this node may now promote %s to the first primary")
	NotOut                 = with1[string]("not-out", "this node is not excluded from %s, so there is nothing to clear")
	OperatorVouchesForData = plain("operator-vouches-for-data", "an operator says that this node has the newest data")
	LacksStayOut           = with1[string]("lacks-stay-out", "guard %s does not have stay_out, so the other nodes cannot be excluded")
	ExcludeOnHolder        = with2[string, string]("exclude-on-holder",
		"%s is not running on this node: run this command on the holder of %s")
	ExcludingOthers = plain("excluding-others", "marking the data of the other nodes as stale, so that they do not take over")
	GoesOnAlone     = with1[string]("goes-on-alone", "guard %s keeps running its service here without the other nodes")
)
