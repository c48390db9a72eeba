package node

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/succession"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/node/damping"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// Config has the settings of a Node. What previous runs have left behind is in [Restored].
type Config struct {
	Name string // this node's name in the cluster; without a cluster the host's name
	Mode arbiter.Mode
	// Members are the members that the configuration names, including this node; none without a cluster.
	Members    arbiter.Members
	Timing     witness.Timing      // for ModeLease and ModeQuorum; must pass Check. In a Node: the present one
	Bucket     string              // ModeQuorum: names the object that is the third voter of a pair; empty: there is none
	Parting    arbiter.PartingVote // as in permission.Settings
	Isolation  arbiter.Isolation
	Reference  bool          // ModeVeto: an isolated node takes a claim only if the reference address answers
	ShotDelay  time.Duration // on_isolation fence: how much later the second of two nodes shoots
	ShotJitter time.Duration // random extra delay before a shot, for both nodes; chosen anew at each start
	ClearAfter time.Duration // the shortest time that a fenced node stays out; 0: until an operator clears it
	Watchdog   WatchdogMode
	Agents     bool // there are fence agents, which can say whether another node is off
	// ByLifetime says that there is no gate: if the daemon dies or hangs, only the lifetime of an address silences
	// it. So the lifetimes are extended with each renewal, and Timing has to allow for that.
	ByLifetime bool
	// Pause is, for each claim, how long ordinary news may wait until it settles all claims. See agenda.rested.
	Pause time.Duration
	// Together lets the node report at the same instants as its peers, which saves processor time. See reports.fallIn.
	Together bool
	Claims   []ClaimConfig // sorted by name
	// MeshPort and WitnessPorts are only named in remedies. Zero values stand for the usual ports.
	MeshPort     uint16
	WitnessPorts []uint16
}

// Restored is what previous runs of the daemon have left for this one.
type Restored struct {
	Incarnation uint64 // of this run; grows with each start
	// Before is the incarnation of the last run that the disk knows; Beat is how many renewals of this node the
	// witness had seen by then. 0: not known.
	Before, Beat uint64
	// Lost is set if it is not known what earlier runs have promised: see permission.Bound.
	Lost bool
	// Enrolled is the stored list of members.
	Enrolled permission.Enrolled
	// Tokens has the highest stored token of each claim.
	Tokens map[string]arbiter.Token
	// Left says that this node stopped while the witness was silent; Owed lists the nodes that may rely on its
	// absence. See node/permission/leave.go.
	Left bool
	Owed []permission.Debt
	// Parting, with Left, says that the node has left only this vote.
	Parting arbiter.PartingVote
	// Bind is the longest time for which a promise of a previous run may still bind this one.
	Bind time.Duration
	// Trusted is the id of the etcd cluster that was the witness; 0: not known.
	Trusted uint64
	// Standby says that an operator has put the node into standby.
	Standby bool
	// CommonChecks has the checks with a positive weight that have passed on two nodes at once.
	CommonChecks []string
	// Former has the claims that a previous run may have held when it died. See former.go.
	Former map[string]Former
	// Kept has the claims that the previous run left in place for this one to adopt. See adopt.go.
	Kept map[string]Kept
	// HandedOver has the claims that the previous run was not to take back. See [Node.HandedOver].
	HandedOver []string
	// Trials is what the previous run has learnt of the guarded services. See [StoreTrial].
	Trials map[string]damping.Trial
	// Fenced has the fencings that were not cleared, one for each claim. Began is zero if the host was booted since.
	Fenced []fencing.Record
	// Holders has, for each claim, the last event about its holder that the previous runs have noted.
	Holders map[string]status.Event
	// Runs says who last ran the guarded services.
	Runs succession.Kept
}

// ClaimConfig is one claim: an instance, or a sync group of several.
type ClaimConfig struct {
	Name      string
	Group     bool // a sync group, even if it has only one instance
	Instances []InstanceConfig
	// Guarded says that the claim has guarded services that run only where it is held.
	Guarded bool
	// Services are these services: their systemd units or, for commands, the names of their guards. Another node may have one of them in a
	// claim of another name, or under another guard's name.
	Services []string
	Guards   []string // the names of the guard blocks, by which operators may call them, too
	// GuardedAlways says that the claim has guarded services that run on every node, and are stopped only when the
	// node is fenced.
	GuardedAlways bool
	// GuardLimit is the longest time that the guarded services take to stop once the permission has ended, killing included. A node
	// that takes the claim without a release by the previous holder waits this long before it starts its own.
	GuardLimit time.Duration
	// GuardKill is set if some of them may take longer than that while the permission lasts: see [HurryGuards]. It is how long they
	// get to stop in order when this node must not hold the claim any more.
	GuardKill time.Duration
	// GuardVersions has a text for each guard, in their order, that changes with what a reload cannot change while it runs.
	GuardVersions []string
	// GuardLate is how late their stop may begin, beyond what the timing allows for. It is added to GuardLimit.
	GuardLate time.Duration
	// UnitWaits has, for each guard with a systemd unit, how long the next holder waits if SIGKILL does not end that unit. It replaces
	// GuardLimit plus GuardLate until a [UnitsSurveyed] names the guard.
	UnitWaits map[string]time.Duration
	// Overlap says that these services do no harm if they run on two nodes for a moment. The new holder does not wait.
	Overlap bool
	// GuardTries is how many times in a row the guarded services may fail to start, or end by themselves, before this
	// node gives the claim up to another one; 0: it never does.
	GuardTries int
	// GuardTimed says that a guard has a start_timeout. Otherwise a restart is cut short while another node is ready.
	GuardTimed bool
	Stateful   Stateful
	// Checks are the health URLs that this node asks for the claim.
	Checks []healthcheck.Check
	// Version changes whenever something about the claim changes that only the daemon knows, such as
	// commands. A reload then replaces the claim.
	Version string
}

// Stateful says what the guards of a claim need because their services have data.
type Stateful struct {
	Early bool // some guards start before the address
	Roles bool // some services run on every node, and are promoted on the holder
	// Guard is the name under which the cluster records who last ran them; empty: it does not. It is set with Roles and with StayOut.
	Guard   string
	StayOut bool // a node that another one has succeeded takes nothing until it is cleared
	Rejoin  bool // with StayOut: the guard has a command that clears it
	Alone   bool // nothing shows that a replica follows, so each holder puts the other nodes out
}

// keepsOut reports whether the record may keep a node out.
func (s Stateful) keepsOut() bool { return s.StayOut || s.Alone }

// InstanceConfig is one VRRP instance and the trackers that change its priority.
type InstanceConfig struct {
	VRRP      vrrp.Config
	Interface string       // tells its link-local addresses from those of other links
	Beside    []netip.Addr // virtual addresses that are not in its adverts
	Unheld    []netip.Addr // those of its addresses that another instance holds
	Address   netip.Addr   // source of its adverts; breaks ties
	Mute      string       // why its adverts cannot be sent or heard at the start; empty: they can. See Speaks
	Tracks    []Track
	Version   string // changes with the settings of its sockets. A reload then replaces the claim
}

// ShortestLifetime is the shortest lifetime of an address. The loop extends lifetimes once a second, and may be
// late because it is busy.
const ShortestLifetime = 2 * time.Second

// FreeLifetime returns the lifetime of an address that is held without a deadline: one advertisement interval longer
// than backups wait. If the daemon dies, the address expires after that.
func FreeLifetime(advert time.Duration, downAdverts int) time.Duration {
	return advert * time.Duration(downAdverts+1)
}

const (
	reportEvery = grant.ReportEvery
	// askFor is how long to wait for the first answer of a peer that has never been heard.
	askFor = 1500 * time.Millisecond
	// meetWithin is how long after the start the mesh has reached each peer that runs.
	meetWithin = 5 * time.Second
	// askEvery is how often an unanswered question is repeated. takeEvery is the same while only the answers delay a
	// take: much less than the 195 ms by which the master-down intervals of usual priorities differ.
	askEvery  = 200 * time.Millisecond
	takeEvery = 20 * time.Millisecond
	// daredFor is how long an advert of a higher priority counts against this node as the holder, if another station
	// answers for the addresses.
	daredFor = 3 * time.Second
	// offerFor is how long a peer's message that it has released the claim counts as an offer.
	offerFor = 2 * time.Second
	// retryEvery is how often a failed step of letting go (addresses, guarded services) is retried.
	retryEvery = time.Second
	// extendEvery is how often the lifetime of held addresses is extended.
	extendEvery = time.Second
)
