package wording

import (
	"time"
)

// These are the reasons that `solovip events` gives for what has happened, mostly for why a VIP has moved. The holder is the node that has
// the VIP. Each sentence is registered under a stable code (see catalog.go). plain is a fixed sentence, and with1 to with4 return a
// function that takes that many values to fill in.
//
//nolint:gochecknoglobals // a table
var (
	MovedWhileOff        = with1[string]("moved-while-off", "solovip was not running on %s when the VIP moved")
	HolderFroze          = with2[string, time.Duration]("holder-froze", "%s was frozen for %v")
	ReleasedAfterSilence = with1[string]("released-after-silence", "%s was unreachable, and then released the VIP")
	ReleasedCleanly      = with1[string]("released-cleanly", "%s released the VIP cleanly")
	Preempted            = with3[string, uint8, uint8]("preempted", "preempted: %s has priority %d, this node %d")
	AdvertsStopped       = with1[string]("adverts-stopped", "adverts from %s stopped arriving")
	HolderStopped        = with1[string]("holder-stopped", "solovip was stopped on %s")
	HolderUnreachable    = with1[string]("holder-unreachable", "%s became unreachable")
	HolderRestarted      = with1[string]("holder-restarted", "solovip was restarted on %s, and released the VIPs of its previous run")
	NoHolderSinceStartOn = with1[string]("no-holder-since-start-on", "no holder has been seen since solovip started on %s")
	HolderWasUnheard     = with1[string]("holder-was-unheard", "this node could not reach %s")
	NoHolderSinceStart   = plain("no-holder-since-start", "no holder has been seen since solovip started")
	UsesAddress          = with1[string]("uses-address", "both hosts are using %s")
	MembersOfEpoch       = with2[string, uint64]("members-of-epoch", "%s (epoch %d)")
	AfterRestart         = with1[string]("after-restart", "after a restart, %s")
	Restarted            = plain("restarted", "the services were restarted")
)
