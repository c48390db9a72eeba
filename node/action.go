package node

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// Action is an effect that the daemon has to bring about. It carries out actions in the order in which Step returns
// them.
//
//sumtype:decl
type Action interface{ action() }

type (
	// Begin says that a claim has been added: open what it needs. With an Instance, only that was added to a running group.
	Begin struct{ Claim, Instance string }
	// End says that a claim has been released and is removed, or is about to begin anew with other settings: close
	// what it needed. With an Instance, only that was taken out of a group that goes on.
	End struct{ Claim, Instance string }
	// Moved says that the old claim of an instance in Reconfigure.Moves no longer waits for the new one. With Done the instance
	// belongs to the new claim now, with its socket. Otherwise it ends with the old claim, and begins anew.
	Moved struct {
		Instance string
		Done     bool
	}
	// SendAdvert sends a VRRP packet to the destinations of the instance's adverts.
	SendAdvert struct {
		Instance string
		Packet   vrrp.Packet
	}
	// StoreToken stores the token, unless a higher one is stored already. It also stores Bind: how long a promise of
	// this node may bind its next run. TokenStored follows.
	StoreToken struct {
		Claim string
		Token arbiter.Token
		Bind  time.Duration
	}
	// StoreLeft stores whether this node has stopped while the witness was silent, and the nodes that may rely on its
	// absence. LeftStored follows.
	StoreLeft struct {
		Left bool
		Owed []permission.Debt
		// Parting says that it has left only this vote; zero: the promise is open-ended.
		Parting arbiter.PartingVote
	}
	// StoreMembers stores the list of members. MembersStored follows.
	StoreMembers struct{ Enrolled permission.Enrolled }
	// UseMembers sets the members of the mesh.
	UseMembers struct{ Members arbiter.Members }
	// ArmGate lets traffic for the claim's addresses through until the deadline. The kernel's timer enforces it.
	ArmGate struct {
		Claim string
		Until time.Time
		// Prolongs says that nothing of the claim has changed since the last ArmGate, except that its lease was renewed.
		Prolongs bool
	}
	// ShutGate silences the claim's addresses at once.
	ShutGate struct {
		Claim string
		// Forced says that another node may have them by now, whatever the gate's deadline is. Nothing may be sent from them.
		Forced bool
	}
	// AddAddresses adds the claim's addresses or extends their lifetimes. It removes the addresses in Without, which
	// another node has in another claim. The kernel removes the addresses by itself some time after Until.
	// AddressesDone follows.
	AddAddresses struct {
		Claim   string
		Until   time.Time
		Without []netip.Addr
	}
	// RemoveAddresses removes the claim's addresses and verifies it. AddressesDone follows.
	RemoveAddresses struct{ Claim string }
	// Announce sends gratuitous ARP, Count times for each address of the instance. If Address is valid, it is
	// announced alone, and only if the instance has it.
	Announce struct {
		Instance string
		Count    int
		Address  netip.Addr
		// Elsewhere limits this to the interfaces that carry no adverts.
		Elsewhere bool
	}
	// ProbeAddresses sends ARP probes to find other stations that answer for the claim's addresses. AddressesProbed
	// follows within half a second. Members are the addresses of members: it has to be known whether one of them is among these
	// stations.
	ProbeAddresses struct {
		Claim   string
		Members []netip.Addr
		Proxies bool // it has to be known whether the stations answer for every address
	}
	// StartGuards starts the claim's guarded services: those that run only where it is held, or with Always those
	// that run on every node. GuardsDone follows.
	StartGuards struct {
		Claim  string
		Always bool
		Token  arbiter.Token
		// Until is the end of the permission; zero if none is needed. Nothing may be started after it, even if the
		// daemon was delayed.
		Until time.Time
		// Before limits this to the guards that come before the address.
		Before bool
	}
	// StopGuards stops them, with Kill at once, and verifies it. GuardsDone follows.
	StopGuards struct {
		Claim  string
		Always bool
		Kill   bool
		// Permitted says that they may take their time, until HurryGuards.
		Permitted bool
		// After limits this to the guards that come after the address. A HurryGuards kills the others, too.
		After bool
	}
	// HurryGuards says that the permission has ended during a StopGuards. Those services that may take longer than GuardLimit are
	// killed at once; with All, every one is. The GuardsDone of that StopGuards follows.
	HurryGuards struct {
		Claim  string
		Always bool
		All    bool
	}
	// Notify runs the notify scripts of an instance, or of a sync group.
	Notify struct {
		Name     string
		Group    bool
		State    string // MASTER, BACKUP, FAULT or STOP; if the state has not changed, PriorityChanged or HeardLower is appended
		Priority uint8
		Token    arbiter.Token
	}
	// Publish sends this node's report to the mesh.
	Publish struct{ Report arbiter.Report }
	// Question sends a request to a peer, by every path.
	Question struct{ Request arbiter.Request }
	// AskReference tests whether the reference address answers. ReferenceDone follows.
	AskReference struct{}
	// Reply answers a request of a peer.
	Reply struct{ Answer arbiter.Answer }
	// AskWitness sends an operation to the witness. WitnessDone follows.
	AskWitness struct{ Operation witness.Operation }
	// Respond answers an operator's command. Err says why it was refused; nil: it was accepted.
	Respond struct {
		ID   uint64
		Text string
		Err  error
	}
	// StoreWitness stores the id of the etcd cluster that is the witness, and roughly how many renewals of this node
	// it has seen.
	StoreWitness struct{ Cluster, Beat uint64 }
	// StoreStandby stores whether the node is in standby.
	StoreStandby struct{ On bool }
	// OpenWatchdog opens the watchdog if necessary and sets its timeout. WatchdogDone follows.
	OpenWatchdog struct{ Timeout time.Duration }
	// PetWatchdog restarts the watchdog's countdown, but not if the reset could then come later than By; zero: there
	// is no limit. WatchdogDone follows only when that fails, and when it works again.
	PetWatchdog struct{ By time.Time }
	// Tell is a message for the operator's log.
	Tell struct {
		Level  Level
		Claim  string // or instance, or empty
		Text   string // what happened: constant text
		Why    string // the reason or evidence
		Member string // the other member that it is about; empty: none
		Often  bool   // it may be told again and again, as what fails or what a stranger sends: the log sums it up
	}
	// Stopped follows a Stop when everything has been released: the daemon may exit.
	Stopped struct{}
)

// PriorityChanged is appended to the state of a [Notify] that reports a new priority.
const PriorityChanged = "_PRIORITY"

// HeardLower is appended to the state of a [Notify] that reports an advert of a master with a lower priority.
const HeardLower = "_RX_LOWER_PRI"

// Level is the importance of a Tell.
type Level uint8

// The levels of a Tell.
const (
	Debug Level = iota
	Info
	Warning
)

func (Begin) action()           {}
func (End) action()             {}
func (Moved) action()           {}
func (SendAdvert) action()      {}
func (StoreToken) action()      {}
func (StoreLeft) action()       {}
func (StoreMembers) action()    {}
func (UseMembers) action()      {}
func (ArmGate) action()         {}
func (ShutGate) action()        {}
func (AddAddresses) action()    {}
func (RemoveAddresses) action() {}
func (Announce) action()        {}
func (ProbeAddresses) action()  {}
func (StartGuards) action()     {}
func (StopGuards) action()      {}
func (HurryGuards) action()     {}
func (Notify) action()          {}
func (Publish) action()         {}
func (Question) action()        {}
func (AskReference) action()    {}
func (Reply) action()           {}
func (AskWitness) action()      {}
func (Respond) action()         {}
func (StoreStandby) action()    {}
func (StoreWitness) action()    {}
func (OpenWatchdog) action()    {}
func (PetWatchdog) action()     {}
func (Tell) action()            {}
func (Stopped) action()         {}
