package wording

import (
	"time"
)

// This file has the messages about fencing, which makes sure that a node no longer serves a VIP. A node fences itself by blocking the VIP's
// traffic, removing the address and stopping its services. A fence agent powers off another node, and the watchdog resets a host that
// hangs.
//
// There is only text here: package node decides which sentence applies. Each is registered under a stable code (see catalog.go). plain is a
// fixed sentence, and with1 to with4 return a function that takes that many values to fill in.

// The messages of a node that fences itself. Those that begin with Step are the steps that the fencing history records.
//
//nolint:gochecknoglobals // a table
var (
	HeldSinceFencing = plain("held-since-fencing",
		"this fencing no longer applies, because the previous run of the daemon took the VIP again after being fenced")
	StepCleanedAtStart    = plain("step-cleaned-at-start", "cleaned up at the next start of the daemon")
	StillFenced           = plain("still-fenced", "still fenced since a previous run")
	Crashed               = plain("crashed", "a previous run of the daemon exited without releasing the VIP")
	StepCleanedAfterCrash = plain("step-cleaned-after-crash", "VIPs removed and guarded services stopped before the daemon restarted")
	NoBanAfterCrash       = plain("no-ban-after-crash", "the restarted daemon may take the VIP at once")
	StepGateShut          = plain("step-gate-shut", "VIP traffic blocked")
	StepAddressesOff      = plain("step-addresses-off", "VIPs removed")
	NowFenced             = plain("now-fenced", "fenced: this node stays out of the election for this VIP until the cause is gone")
	StepServicesStopped   = plain("step-services-stopped", "guarded services stopped")
	StepAlwaysStopped     = plain("step-always-stopped", "stopped the guarded services that normally run on every node")
	StopUnverified        = with1[string]("stop-unverified", "solovip cannot verify that a guarded service has stopped: %s")
	AwaitsPermission      = with1[string]("awaits-permission", "a new permission to hold the VIP, which it cannot get while %s")
	FencingCleared        = plain("fencing-cleared", "no longer fenced")
	FencedAndReleasing    = with1[string]("fenced-and-releasing", "this node was fenced when %s. It is still releasing the VIP")
	FencedAndWaiting      = with2[string, string]("fenced-and-waiting", "this node was fenced when %s. It is waiting for %s")
	AwaitsRelease         = plain("awaits-release", "the release to finish")
)

// The messages about powering off another node through a fence agent.
//
//nolint:gochecknoglobals // a table
var (
	WillSwitchOff   = plain("will-switch-off", "another node will be switched off, because it is unreachable")
	NodeIn          = with2[string, string]("node-in", "%s, in %s")
	StepSwitchOff   = with1[string]("step-switch-off", "power off %s, and verify that it is off")
	SwitchOffFailed = plain("switch-off-failed",
		"another node could not be switched off, so this node does not take over from it")
	SwitchedOff = plain("switched-off", "a fence agent has switched another node off")
)

// The messages about the hardware watchdog.
//
//nolint:gochecknoglobals // a table
var (
	WatchdogResets         = with1[time.Duration]("watchdog-resets", "the watchdog resets this machine %v after the last keepalive")
	WatchdogWarnsAndResets = with2[time.Duration, time.Duration]("watchdog-warns-and-resets",
		"the watchdog resets this machine %v after the last keepalive, and warns the kernel %v before that")
	WatchdogActive        = plain("watchdog-active", "the watchdog is active")
	RequiredWatchdogFails = plain("required-watchdog-fails",
		"this node holds no VIP: the configuration requires a watchdog, and none works")
	WatchdogFails   = plain("watchdog-fails", "no watchdog would reset this machine in time if it hung")
	WatchdogTooSlow = with2[time.Duration, time.Duration]("watchdog-too-slow",
		"the watchdog's timeout is %v, but the cluster's timing and the guards' kill_timeout allow at most %v. "+
			"With a longer timeout, another node could start the guarded services before this machine is reset")
	WatchdogRequired = with1[Phrase]("watchdog-required", "a watchdog is required: %v")
	WatchdogNotOpen  = plain("watchdog-not-open", "a watchdog is required, but the watchdog device has not been opened yet")
)
