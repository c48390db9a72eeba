package node

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// Event is something that has happened: on this host, in the mesh, at the witness, or a command of an operator.
//
//sumtype:decl
type Event interface{ event() }

type (
	// Start is the first event. The daemon has already cleaned up what a previous run left behind.
	Start struct{}
	// Tick says that time has passed. It is due at [Node.Deadline]. Behind says that adverts have arrived and are not read yet, so that
	// a silent master may be alive.
	Tick struct{ Behind bool }
	// Stop asks for an orderly shutdown: the node releases everything that it holds. Stopped follows.
	Stop struct{}
	// Reconfigure replaces the claims after a reload. Claims that are the same stay held. If Members differ, the
	// cluster has to agree on that change first.
	Reconfigure struct {
		Claims  []ClaimConfig
		Members arbiter.Members
		Timing  witness.Timing
		Parting arbiter.PartingVote
		// Moves are the instances that stay master on their way to another claim: see [Moves]. Each stays in the list until Moved.
		// So long, a group that goes on without it has to be in Claims with its old settings.
		Moves []string
	}
	// GateMeasured says how long after its deadline the gate was measured to shut on this host.
	GateMeasured struct{ Late time.Duration }
	// Busy says that the daemon is about to do something that may delay renewals, such as a reload.
	Busy struct{}
	// MembersWritten says that the daemon has written the members that were agreed on into the cluster block. Unlike an
	// operator's edit, that asks for no change and takes none back.
	MembersWritten struct{ Members arbiter.Members }

	// Handover asks to hand a claim over to the node To, or to the best candidate if To is empty. Respond follows.
	Handover struct {
		ID    uint64 // of the Respond
		Claim string
		To    string
		Until time.Time // it is refused after that; zero: never
	}
	// TakeClaim takes a claim without permission, on an operator's word that the members in Off are off. Off has to
	// name all members that are not heard. An address in Off says that adverts are forged. Respond
	// follows.
	TakeClaim struct {
		ID    uint64 // of the Respond
		Claim string
		Off   []string
		// Forged says that adverts are forged, and so are packets with another mesh key from the addresses of these members.
		Forged bool
	}
	// TrustWitness is an operator's word that no unheard node holds anything, so the witness can be trusted as it is
	// now. Respond follows.
	TrustWitness struct{ ID uint64 }
	// ChangeMembers asks to add or remove members. Respond follows.
	ChangeMembers struct {
		ID    uint64 // of the Respond
		Steps []arbiter.Change
		// Reset begins a new list of members with those that the configuration names, on an operator's word that the
		// members in Off are off. Off has to name all that are not heard; it is refused while another node is heard.
		Reset bool
		Off   []string
	}
	// Standby makes the node give away what it holds and take nothing, or ends that. Respond follows.
	Standby struct {
		ID uint64
		On bool
	}

	// Advert is a VRRP packet that was received for an instance and parsed.
	Advert struct {
		Instance string
		Packet   vrrp.Packet
		Source   netip.Addr
	}
	// Speaks says whether an instance can send and hear adverts, and from which address it sends.
	Speaks struct {
		Instance string
		Source   netip.Addr // invalid: not changed
		Why      string     // why it cannot, which is a fault; empty: it can
		Blocked  bool       // with Why: the cause is a route or a firewall, not the interface
	}
	// Link is the state of a network interface.
	Link struct {
		Interface string
		Up        bool
		Gone      bool // no interface has this name any more
	}
	// Tracked is the result of a tracker, after its delays: the number in a tracked file; for all others 1 while it
	// is up (see [Up]).
	Tracked struct {
		Tracker Tracker
		Value   int
	}

	// PeerReport is a member's report on itself. It was made after Said (zero: just now).
	PeerReport struct {
		Report arbiter.Report
		Path   arbiter.Path
		Said   time.Time
	}
	// PeerOther says that the address of a member takes part in another mesh: it uses another key or another cluster
	// name.
	PeerOther struct{ Name string }
	// PeerRelease says that the address of a member sends packets of a release that cannot talk to this one.
	PeerRelease struct {
		Name     string
		Mismatch status.Mismatch
	}
	// PeerAlive says whether the mesh considers a member alive.
	PeerAlive struct {
		Name  string
		Alive bool
	}
	// PeerAsked is a request from another member.
	PeerAsked struct{ Request arbiter.Request }
	// PeerAnswered is the answer to a request of this node.
	PeerAnswered struct {
		Answer arbiter.Answer
		Path   arbiter.Path
	}

	// ReferenceDone is the result of AskReference.
	ReferenceDone struct{ Answers bool }

	// WitnessDone is the result of AskWitness.
	WitnessDone struct {
		ID      uint64
		Outcome witness.Outcome
		Err     error // the reply was lost: the operation may have taken effect
		Refused bool  // with Err: it certainly has not taken effect
	}
	// WitnessSeen is a change at the witness that the watch has reported.
	WitnessSeen struct{ Observation witness.Observation }

	// WatchdogDone is the result of OpenWatchdog. PetWatchdog has a result (Petted) only when it fails, and when it
	// works again.
	WatchdogDone struct {
		Petted     bool
		Timeout    time.Duration // the timeout that the device has set; 0: there is no watchdog
		Pretimeout time.Duration // how long before the reset it warns the kernel, which may panic then; 0: it does not
		Err        error
	}

	// TokenStored is the result of StoreToken.
	TokenStored struct {
		Claim string
		Token arbiter.Token
		Bind  time.Duration
		Err   error
	}
	// TokensStored has the results of several StoreToken, which are handled in one step.
	TokensStored []TokenStored

	// AddressesExtended stands for an AddressesDone for each of these claims, with On and without an error. They are handled in one step.
	AddressesExtended []string
	// MembersStored is the result of StoreMembers.
	MembersStored struct {
		Enrolled permission.Enrolled
		Err      error
	}
	// StoreTried says whether this node can write what it has to write before a take. The daemon tests that regularly,
	// before it is needed.
	StoreTried struct{ Err error }
	// LeftStored is the result of StoreLeft.
	LeftStored struct{ Err error }
	// AddressesDone is the result of AddAddresses (On) or RemoveAddresses.
	AddressesDone struct {
		Claim string
		On    bool
		Err   error
	}
	// AddressesProbed is the result of ProbeAddresses: the other stations that answered, and which of the Members are among them.
	AddressesProbed struct {
		Claim   string
		Answers []arbiter.Station
		Members []netip.Addr
		Err     error
		Proxied bool // with Proxies: each of the stations also answers for this host's own address
	}
	// AddressSeen says that another station uses an address of the claim. If this node holds the claim, that is a
	// conflict as in RFC 5227 section 2.4.
	AddressSeen struct {
		Claim   string
		Station arbiter.Station
	}
	// GuardsDone is the result of StartGuards (On) or StopGuards. On with an error also comes when a running service
	// has ended by itself or is not healthy, and On without one when all run again.
	GuardsDone struct {
		Claim  string
		Always bool
		On     bool
		Stray  bool // the services run, but this node has not started them; the other fields say nothing then
		Err    error
		Doubt  bool // a health check has failed with Err, but not often enough to count; without Err it passes again
		// With Doubt and Err: Unknown says that the driver cannot tell whether they run, Hangs that their status command is the cause.
		Unknown, Hangs bool
		Before         bool   // with On and Err: the guard that has failed, or its role, comes before the address
		Unseen         string // after a start: the names of the guards that cannot see whether their services run
		// Promotes says with Doubt that a promotion has begun which only the node limits.
		Promotes bool
	}
)

func (Start) event()             {}
func (Tick) event()              {}
func (Stop) event()              {}
func (Reconfigure) event()       {}
func (GateMeasured) event()      {}
func (Busy) event()              {}
func (MembersWritten) event()    {}
func (Handover) event()          {}
func (Standby) event()           {}
func (TrustWitness) event()      {}
func (TakeClaim) event()         {}
func (Advert) event()            {}
func (Speaks) event()            {}
func (Link) event()              {}
func (Tracked) event()           {}
func (PeerReport) event()        {}
func (PeerRelease) event()       {}
func (PeerOther) event()         {}
func (PeerAlive) event()         {}
func (PeerAsked) event()         {}
func (PeerAnswered) event()      {}
func (ReferenceDone) event()     {}
func (WitnessDone) event()       {}
func (WitnessSeen) event()       {}
func (WatchdogDone) event()      {}
func (TokenStored) event()       {}
func (TokensStored) event()      {}
func (AddressesExtended) event() {}
func (StoreTried) event()        {}
func (LeftStored) event()        {}
func (MembersStored) event()     {}
func (ChangeMembers) event()     {}
func (AddressesDone) event()     {}
func (AddressesProbed) event()   {}
func (AddressSeen) event()       {}
func (GuardsDone) event()        {}
