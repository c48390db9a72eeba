package service

import (
	"fmt"

	"github.com/solovip/solovip/status"
)

// This file has the inputs and outputs of a Machine. The driver, which is the code that actually runs the services (through systemd, for
// example), reports an Observation. The node sets a Goal, and the machine answers with a Step.
//
// "Early" services start before the VIP is added, and stop after it is removed.
//
// A database runs on every node. For the machine that controls its role, a start is a promotion to primary, and a stop is a demotion.

// State is the stage of a set of guarded services between stopped and running.
type State uint8

// The states. In every state except Stopped, some of the services might be running.
const (
	Stopped   State = iota // the stop has been verified
	Starting               // a start or a promotion is under way
	Running                // the services are running and healthy
	Stopping               // a stop or a demotion is under way
	Failed                 // a service did not start or has ended, so all will be stopped and then started again
	Unstopped              // a stop could not be verified
	Prepared               // only the early services are running
	Unknown                // the services were running, but the driver can no longer tell whether they are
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

// Goal says what the node wants of a set of services at this instant. The machine compares the goal with its state to choose a Step. The
// services belong to a claim.
type Goal struct {
	Run    bool // the services may run on this node
	Wait   bool // with Run: running services keep running, but none is started yet
	Before bool // with Run: only the early services are started
	// KeepEarly says that a restart leaves the early services running.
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

// Step is an order for the driver. A start with Before starts only the early services, and a stop with After stops all but the early ones.
// Kill ends the services without an orderly stop, and Permitted lets an orderly stop take its time.
type Step struct {
	Do                             Verb
	Before, After, Kill, Permitted bool
}

// Sign is the kind of an [Observation].
type Sign uint8

// The signs.
const (
	Up        Sign = iota // a start has succeeded, or all services are running again
	Broken                // a start has failed, or a service has ended or is not healthy
	Down                  // a stop is verified
	NotDown               // a stop could not be verified
	Stray                 // the services are running, although solovip has not started them
	Doubt                 // a health check has failed, but not often enough for Broken; in a start, the services are not ready yet
	Blind                 // the driver cannot tell whether the services are running
	Mute                  // like Blind, but because a status command hangs, which stopping the service may cure
	Promoting             // a promotion has begun, and the driver has no timeout for it
	Clear                 // the end of Doubt, Blind, Mute and Promoting
	overdue               // the services have missed a deadline for becoming ready (see deadline.go)
)

// Observation is what a driver has seen.
type Observation struct {
	Sign   Sign
	Why    string // what is wrong, if Sign reports trouble
	Unseen string // with Up: the names of the started services whose crash the driver would not notice

	countsAs int // a failure raises the count of failures in a row to at least this, which can use up the remaining restarts
}

// Outcome is what an observation has changed.
type Outcome uint8

// The outcomes.
const (
	Unchanged  Outcome = iota
	Started            // all services have started
	Ended              // a service has exited by itself, or has become unhealthy
	NotStarted         // a start has failed
	NotStopped         // a stop could not be verified
	Lost               // the driver can no longer tell whether the services are running
	Abandoned          // the services were stopped because a status command hung for too long; another node should run them
	FirstStray         // for the first time, something other than solovip has started the services
)

// Rules are the settings of a claim's services.
type Rules struct {
	Tries int  // how many failures in a row make this node give the claim up; 0 if it never does
	Roles bool // a service, such as a database, runs on every node and is promoted on the holder
	Early bool // some services start before the VIP is added
	Timed bool // the configuration sets a start_timeout
}
