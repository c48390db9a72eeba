package service

import (
	"fmt"

	"github.com/solovip/solovip/status"
)

// This file has the inputs and outputs of a Machine. The driver of the services reports an Observation, the node sets a Goal, and the
// machine answers with a Step. Some services have to start "before the address": they run before the VIP is added, and stop after it is
// removed. A claim is a group of VIPs and services that move together, and a guard is the configuration block of one service. A database is
// "promoted" to primary instead of started, and "demoted" instead of stopped.

// State is the stage of a set of guarded services between stopped and running.
type State uint8

// The states. In all but the first the services may run.
const (
	Stopped   State = iota // the stop has been verified
	Starting               // a start or a promotion is under way
	Running                // the services are running and healthy
	Stopping               // a stop or a demotion is under way
	Failed                 // one did not start or has ended: all are stopped, and then started again
	Unstopped              // their stop could not be verified
	Prepared               // only those that come before the address run
	Unknown                // they ran, and now their driver cannot tell
)

// String returns the state as the status shows it.
func (s State) String() string {
	names := [...]string{
		Stopped:   "stopped",
		Starting:  "starting",
		Running:   status.GuardsRunning,
		Stopping:  status.GuardsStopping,
		Failed:    "failed",
		Unstopped: "cannot be shown to be stopped",
		Prepared:  "starting",
		Unknown:   "unknown",
	}
	if int(s) < len(names) {
		return names[s]
	}
	return fmt.Sprintf("State(%d)", uint8(s))
}

// Goal says what the node wants of a set of services at this instant. The machine compares it with its state to choose a Step.
type Goal struct {
	Run    bool // the services may run on this node
	Wait   bool // with Run: running services stay, but none is started yet
	Before bool // with Run: only those are started that come before the address
	// KeepEarly says that a restart leaves those alone that come before the address.
	KeepEarly bool
	Kill      bool // without Run: the services are killed instead of stopped
	Permitted bool // the node may still hold the claim, so an orderly stop may take its time
	Backup    bool // this node holds the claim, and a healthy node would take it
}

// Verb is what a Step does.
type Verb uint8

// The verbs.
const (
	Nothing Verb = iota
	Start
	Stop
)

// Step is an order for the driver. Before starts only the services that come before the address, and After stops only the others. Kill ends
// them without an orderly stop, and Permitted lets an orderly stop take its time.
type Step struct {
	Do                             Verb
	Before, After, Kill, Permitted bool
}

// Sign is the kind of an [Observation].
type Sign uint8

// The signs.
const (
	Up        Sign = iota // a start has succeeded, or all run again
	Broken                // a start has failed, or a service has ended or is not healthy
	Down                  // a stop is verified
	NotDown               // a stop could not be verified
	Stray                 // they run, and this node has not started them
	Doubt                 // a health check has failed, which does not count yet. During a start: they are up, but not ready
	Blind                 // the driver cannot tell whether they run
	Mute                  // the same, because the service's status command hangs, which stopping the service may cure
	Promoting             // a promotion has begun that the driver does not limit
	Clear                 // the end of Doubt, Blind, Mute and Promoting
	overdue               // they have been up but not ready for too long
)

// Observation is what a driver has seen.
type Observation struct {
	Sign   Sign
	Why    string // with a sign of trouble
	Unseen string // with Up: the guards that cannot see their services

	countsAs int // with a failure: the failures in a row are at least so many afterwards
}

// Outcome is what an observation has changed.
type Outcome uint8

// The outcomes.
const (
	Unchanged  Outcome = iota
	Started            // all services have started
	Ended              // a service has exited by itself, or has become unhealthy
	NotStarted         // their start has failed
	NotStopped         // they cannot be shown to be stopped
	Lost               // their state has become unknown
	Abandoned          // they are stopped, because their state was unknown for too long. Another node should run them
	FirstStray         // somebody else has started them, for the first time
)

// Rules are the settings of a claim's services.
type Rules struct {
	Tries int  // how many failures in a row make this node give the claim up; 0 if it never does
	Roles bool // those that run on every node are promoted on the holder
	Early bool // some come before the address
	Timed bool // the configuration sets a start_timeout
}
