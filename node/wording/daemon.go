package wording

import (
	"time"
)

// This file has the messages about the daemon as a whole: its start and stop, its disk, reloads, and the periodic test of whether it could
// take over. It has only text: package node decides which sentence applies. Each is registered under a stable code (see catalog.go). plain
// is a fixed sentence, and with1 to with4 return a function that takes that many values to fill in.

// The messages about starting, stopping, and the disk that has the node's state.
//
//nolint:gochecknoglobals // a table
var (
	DiskFails         = plain("disk-fails", "this node's state cannot be stored: it takes no VIP and does not vote until it can")
	DiskWorksAgain    = plain("disk-works-again", "this node's state can be stored again")
	TestWritePassed   = plain("test-write-passed", "a test write succeeded")
	Started           = plain("started", "started")
	Excluded          = plain("excluded", "this node takes no VIP")
	ShuttingDown      = plain("shutting-down", "shutting down cleanly")
	ReleasesFirst     = plain("releases-first", "all VIPs are released first")
	MembersNotApplied = plain("members-not-applied", "the change of members in the cluster block is not applied")
	GroupUnusable     = plain("group-unusable", "this resource group of the new configuration cannot be used")
)

// The messages about reloads that move instances between sync groups, and about nodes whose configurations group them differently.
//
//nolint:gochecknoglobals // a table
var (
	MoveNeedsRelease = plain("move-needs-release",
		"a reload has changed the sync group of an instance, and the instance has to release its VIPs for that change")
	SecondReload         = plain("second-reload", "a second reload has changed the sync groups while the instance was moving")
	NoLongerHeld         = with1[string]("no-longer-held", "this node no longer holds resource group %s")
	NewGroupLate         = plain("new-group-late", "this node did not become the holder of the new resource group in time")
	MovedToGroup         = with2[string, string]("moved-to-group", "moved from resource group %s to %s")
	ByReload             = plain("by-reload", "a reload")
	GainedServedInstance = with1[string]("gained-served-instance", "a reload has added %s, for which another node is MASTER")
	LeftGroup            = with1[string]("left-group", "taken out of sync group %s")
	ServiceInOtherGroup  = with3[string, string, string]("service-in-other-group",
		"%s runs %s for resource group %s: use the same guards in both configurations")
	HeldWithout         = with1[string]("held-without", "holding this resource group without %s")
	AddressInOtherGroup = with3[string, string, string]("address-in-other-group",
		"%s holds %s in resource group %s: use the same instances and groups in both configurations")
	RecordedInOtherGroup = with3[string, string, string]("recorded-in-other-group",
		"the witness says that %s holds %s in resource group %s: use the same instances and groups in both configurations")
)

// The failures of the periodic test of a takeover (the rehearsal), and their remedies.
//
//nolint:gochecknoglobals // a table
var (
	VoterLate = with2[string, time.Duration]("voter-late", "%s does not answer within %v")
	PingVoter = with1[string]("ping-voter",
		"ping %s; if the round trip really takes that long, set a longer advert_int on all nodes")
	ReadLogOrRestart = plain("read-log-or-restart", "journalctl -u solovip; if the problem persists: systemctl restart solovip")
	ReadLog          = plain("read-log", "journalctl -u solovip")
	CheckCable       = with1[string]("check-cable", "check the cable and the switch port of %s")
)
