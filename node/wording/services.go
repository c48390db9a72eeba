package wording

import (
	"time"
)

// This file has the messages about guarded services, which are those that solovip starts, stops or checks together with a VIP. The holder
// is the node that has the VIP. There is only text here: package node decides which sentence applies. Each is registered under a stable
// code (see catalog.go). plain is a fixed sentence, and with1 to with4 return a function that takes that many values to fill in.

// The messages about starts, stops and failures.
//
//nolint:gochecknoglobals // a table
var (
	StartedUnseen = plain("started-unseen", "the guarded services have started, but solovip would not notice if they crashed")
	ServiceUnseen = with1[string]("service-unseen",
		"solovip cannot monitor the service of %s, because there is no process, member unit or status command to watch")
	ServicesStarted    = plain("services-started", "the guarded services have started")
	ServicesNotStopped = plain("services-not-stopped", "solovip cannot verify that the guarded services have stopped")
	ServicesUnknown    = plain("services-unknown", "solovip cannot tell whether the guarded services run")
	StrayServices      = plain("stray-services", "somebody else has started the guarded services on this node: stopping them")
	ServiceFailed      = plain("service-failed", "a guarded service has exited unexpectedly, or is not healthy")
	ServicesNotStarted = plain("services-not-started", "the guarded services cannot be started")
	EarlyGuardFailed   = with1[string]("early-guard-failed", "a guard with before_address has failed (%s)")
	GivingUp           = plain("giving-up", "giving the VIP up: its guarded services fail here")
	MayRunElsewhere    = plain("may-run-elsewhere",
		"this node has the VIP, but does not start its guarded services: they might still be running on another node")
	PermissionExpired  = plain("permission-expired", "the permission has expired")
	KillTimeoutOver    = plain("kill-timeout-over", "this node is no longer allowed to hold the VIP, and kill_timeout has expired")
	KillingServices    = plain("killing-services", "the guarded services have not stopped yet: killing them")
	ServicesFailedHere = with1[string]("services-failed-here", "its guarded services failed on this node (%s)")
	FailedUntilSteady  = with1[string]("failed-until-steady",
		"%s; this node can take the VIP again once the services have been running for 30 s")
	StopUnverifiable     = with1[string]("stop-unverifiable", "solovip could not verify that its guarded services would stop (%s)")
	NotShownStopped      = plain("not-shown-stopped", "solovip cannot verify that its guarded services have stopped")
	AwaitsFormerServices = with2[string, time.Duration]("awaits-former-services",
		"%s: the services may still be running on the previous holder, and will start on this node in %v at the latest")
	EndedWhilePaused = plain("ended-while-paused", "ended while paused")
	AgainWhenSteady  = plain("again-when-steady", "again once they have been running for 30 s")
	StaysUnstopped   = with2[string, string]("stays-unstopped", "%s; the VIP stays on this node, because the service %s")
)

// The messages of a new holder that delays its services, because the previous holder may still be stopping its own.
//
//nolint:gochecknoglobals // a table
var (
	StartDelayed   = plain("start-delayed", "the start of the guarded services is delayed")
	TheyStart      = with1[Phrase]("they-start", "the services will start %s")
	FormerMember   = plain("former-member", "a former member")
	StartsAtLatest = with2[time.Duration, string]("starts-at-latest",
		"in %v at the latest, because %s may still be stopping its own instance of the service")
	AwaitedAreReachable = with2[string, Phrase]("awaited-are-reachable",
		"this node already holds %s, and is waiting for other nodes to stop their guarded services. The wait cannot be skipped, "+
			"because some of those nodes are reachable, and so are not powered off. The guarded services will start %s")
	StartingWithoutProof = plain("starting-without-proof",
		"starting the guarded services without proof that they have stopped on the previous holder")
	StartingConfirmed = with2[string, Phrase]("starting-confirmed", "starting the guarded services of %s: %s")
	NoBan             = plain("no-ban",
		"this entry of the fencing history is only for information, and does not keep any node from taking the VIP")
)

// The messages about health checks.
//
//nolint:gochecknoglobals // a table
var (
	HealthFails      = plain("health-fails", "a health check fails")
	HealthPasses     = plain("health-passes", "a health check passes again")
	HealthError      = with3[string, string, string]("health-error", "guard %s, %s: %s")
	HealthOf         = with2[string, string]("health-of", "guard %s, %s")
	FirstRunUnderWay = plain("first-run-under-way", "the first check is still running")
	HolderLostOnLink = with1[string]("holder-lost-on-link",
		"the failed request to the VIP is ignored, because the backup has no contact with the holder %s on the VIP's network either")
	VIPFailsBackups    = with2[string, string]("vip-fails-backups", "the VIP %s did not answer the backups' check of guard %s")
	OwnRequestMisleads = plain("own-request-misleads",
		"the holder's own request to the VIP is ignored, because it fails even when a backup's request succeeds")
	NoResultOf      = with1[string]("no-result-of", "%s has no result yet")
	InstanceAtFault = with2[string, string]("instance-at-fault", "%s is in FAULT, because %s")
	StillChanges    = with1[string]("still-changes", "%s is still being released, taken or started")
	NoBackupAsks    = plain("no-backup-asks",
		"no backup is up, or no backup has tested the VIP since the last move of the VIP or the last failed check on the holder")
)
