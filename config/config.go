package config

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/holding"
)

// Config is a complete configuration, checked and with defaults filled in.
type Config struct {
	Global     Global
	Scripts    []Script
	Instances  []Instance
	SyncGroups []SyncGroup
	TrackFiles []reading.TrackFile
	// TrackProcesses are in the order of the file.
	TrackProcesses []TrackProcess
	// Static contains the addresses, routes and rules that the host always has, whether it holds a claim or
	// not: static_ipaddress, static_routes and static_rules.
	Static       holding.Extras
	StaticPos    map[string]syntax.Pos `json:"-"` // by the interfaces of Static: where each is needed first
	BFDInstances []BFDInstance
	Process      Process
	Virtual      virtual.Config // everything about virtual servers
	Cluster      *Cluster       // nil: plain keepalived.conf, mode vrrp
	Witness      *Witness       // nil: no etcd witness
	Bucket       *Bucket        // nil: no bucket votes
	API          *API           // nil: the API is served on the control socket alone
	Guards       []Guard
	Fencing      Fencing
	KeyFiles     []string `json:"-"` // the files that were read for keys of auth_hmac
	// HealthChecks has, by claim, the health URLs of guards without a service, and the VIPs that a backup tries.
	HealthChecks map[string][]healthcheck.Check `json:",omitempty"`
	// HealthHosts has the addresses in health URLs, each with a place that has it.
	HealthHosts map[netip.Addr]syntax.Pos `json:"-"`
	// IgnoredNotify has the places of the notify scripts of instances and sync groups that are dropped with a warning.
	IgnoredNotify []syntax.Pos `json:"-"`
	// IdleChecks has each check once. Those in advisory_checks are left out.
	IdleChecks []IdleCheck `json:"-"`
	Defects
}

// Defects is what is wrong with a configuration that was read all the same.
type Defects struct {
	Unfinished string   // which } is missing at the end of the file; empty: none
	Missing    string   // which included file could not be read; empty: none
	Flaw       string   // the first error, which keeps this configuration from replacing another one; empty: there is none
	LeftOut    []string // the instances that cannot run because of errors
	Refusal    string   // the first error with which no node may start, see Start; empty: there is none
}

// Whole returns an error if the configuration must not replace one that is in use, though a node may start with it: it
// has errors, or a } is missing at the end of the file, which may still be being written.
func (c *Config) Whole() error {
	if c.Flaw != "" {
		return errors.New(c.Flaw)
	}
	if c.Unfinished == "" {
		return nil
	}
	return fmt.Errorf("%s: the file may be only partly written, so it will not be used until the closing } is there", c.Unfinished)
}

// Global contains the settings of global_defs that apply to the whole daemon.
type Global struct {
	RouterID       string     // router_id; default: the host name
	ScriptUser     string     // script_user, "user[:group]"; empty: the daemon's own user
	Version        int        // vrrp_version: 2 (default) or 3
	McastGroup     netip.Addr // vrrp_mcast_group4; default 224.0.0.18
	McastGroup6    netip.Addr // vrrp_mcast_group6; default ff02::12
	DefaultIface   string     // default_interface; keepalived's default is eth0
	Dynamic        bool       // dynamic_interfaces: interfaces may appear later
	StartupDelay   time.Duration
	DelayAfterBoot time.Duration // vrrp_delay_after_boot: instances start no earlier than this long after the host's boot
	FIFOs          FIFOs
	Startup        Hook // startup_script: runs once, before anything else
	Shutdown       Hook // shutdown_script: runs after everything else has ended
	Dumps          Dumps
	DBus           DBus
	Mail           Mail // zero without smtp_server
	Firewall       Firewall
	Insecure       bool `json:"-"` // scripts are run without enable_script_security
	LogUnknown     bool // log_unknown_vrids: log adverts of virtual routers that are not configured
}

// Script is a vrrp_script: a command that runs at intervals. Its exit status changes the priority of instances.
type Script struct {
	Name     string
	Command  reading.Command
	Interval time.Duration // default 1 s
	Timeout  time.Duration // default: Interval
	Weight   int           // -253..253; 0: a failure puts the instance into FAULT
	Reverse  bool          // weight W reverse
	Rise     int           // successes in a row until the script counts as up; default 1
	Fall     int           // failures in a row until the script counts as down; default 1
	User     string        // "user[:group]"; empty: Global.ScriptUser
	Leader   bool          // follows_leader
	Pos      syntax.Pos
}

// Instance is a vrrp_instance.
type Instance struct {
	Name         string
	State        string // "MASTER" or "BACKUP": the initial state
	Interface    string
	VRID         uint8
	Priority     uint8         // default 100; 255: address owner
	AdvertInt    time.Duration // default 1 s
	Version      int           // 2 or 3
	NoPreempt    bool
	PreemptDelay time.Duration
	AuthPass     string        // authentication, at most 8 bytes; empty: none
	AuthAH       bool          // auth_type AH: AuthPass is the key of IPsec AH and is not sent in adverts
	Signing      *vrrp.Signing `json:",omitempty"` // auth_hmac; nil: adverts are not signed
	UnicastSrc   netip.Addr    // unicast_src_ip; zero: the interface's primary address
	UnicastPeers []netip.Addr
	McastSrc     netip.Addr
	McastGroup   netip.Addr
	Addresses    []Address // virtual_ipaddress, in order, as many as fit into an advert
	Excluded     []Address // virtual_ipaddress_excluded and the addresses that do not fit: held, but not advertised
	TrackScripts []Track
	TrackIfaces  []Track
	TrackFiles   []Track
	TrackProcs   []Track
	TrackBFD     []Track
	TrackStatic  []string       // the track_groups that contain the instance and track something
	Extras       holding.Extras // virtual_routes and virtual_rules
	ExtraLinks   []string       // the interfaces that Extras and the track_groups need: FAULT while one of them is down
	Links        []holding.Link // use_vmac: the interfaces with the virtual MAC, which carry its addresses
	AdvertBy     string         // the interface in Links that sends the adverts; empty: Interface
	NoTrackLink  bool           // dont_track_primary
	Notify       Notify
	// NotifyPriority (notify_priority_changes) writes every change of the priority to the FIFOs.
	NotifyPriority bool
	GARP           GARP
	DownAdverts    int // number of missed adverts before a take-over; default 3
	SkipAddrs      bool
	Strict         bool `json:",omitempty"` // strict_mode or vrrp_strict
	// NoAccept (no_accept) drops packets to the virtual addresses, which are then only used for routing.
	NoAccept bool
	// StrictDrops says that the instance has addresses, and NoAccept only because it is Strict.
	StrictDrops bool `json:"-"`
	// ResetConnections (reset_connections) resets the TCP connections with the virtual addresses at an orderly release.
	ResetConnections bool
	Conduct          Conduct
	// DisabledScripts are the names in track_script that are not in TrackScripts, because the scripts cannot be run.
	DisabledScripts []string
	// Doubt is an error in the configuration, because of which the instance may lack an address or a peer. So it yields
	// to every other node; empty: there is none.
	Doubt string
	// WasOwner says that the priority was 255 before Doubt lowered it. The addresses are still the host's own.
	WasOwner bool
	Pos      syntax.Pos
	// InterfacePos is the place of interface, SourcePos that of unicast_src_ip or mcast_src_ip; zero: not given.
	InterfacePos, SourcePos syntax.Pos
}

// Address is one entry of virtual_ipaddress.
type Address struct {
	Prefix    netip.Prefix // without a prefix length it is /32 or /128
	Interface string       // dev; default: the instance's interface
	Label     string       // label; at most 15 bytes
	Broadcast netip.Addr   // brd; zero: none
	Scope     string       // scope: global (default), site, link, host, nowhere or a number
	// Unheld means that another entry with the same address holds it, or a static one. This one is only advertised.
	Unheld     bool
	TrackGroup string // track_group, of static_ipaddress
	OnVMAC     bool   // use_vmac: on an interface with the virtual MAC, even if the instance has none
	Untracked  bool   // no_track: the instance may be master while the address's interface is down
	// Preferred is preferred_lft of an IPv6 address. 0: it is deprecated; the longest Duration: forever.
	Preferred time.Duration `json:",omitempty"`
	Pos       syntax.Pos
}

// Track is one entry of track_script, track_interface, track_file and the like, in an instance or its sync group.
type Track struct {
	Name      string
	Weight    int
	Reverse   bool
	HasWeight bool // the entry has its own weight, which overrides that of the script
	Pos       syntax.Pos
}

// Notify contains the notify scripts of an instance or a sync group.
type Notify struct {
	Master, Backup, Fault, Stop reading.Command
	Any                         reading.Command // notify: called with INSTANCE|GROUP name STATE priority
	Lower                       reading.Command // notify_master_rx_lower_pri: a master has received an advert of lower priority
	Deleted                     reading.Command // notify_deleted: a reload has removed the instance
	TellsDeleted                bool            // notify_deleted is given: a removal is reported as DELETED instead of FAULT
	Mail                        bool            // smtp_alert: send a mail for each change of the state

	// IgnoredMaster and IgnoredAny are the places of the scripts that were meant for Master and Any, and were dropped with a warning.
	IgnoredMaster, IgnoredAny syntax.Pos `json:"-"`
}

// GARP contains the timing of gratuitous ARP.
type GARP struct {
	Delay           time.Duration // until the second burst after becoming MASTER; default 5 s; 0: no second burst
	Repeat          int           // packets per burst; default 5
	LowerPrioDelay  time.Duration // default: Delay
	LowerPrioRepeat int           // default: Repeat
	Refresh         time.Duration // 0: none
	RefreshRepeat   int           // default 1
	Interval        time.Duration // between two packets on one interface; 0: none
	NAInterval      time.Duration // the same for IPv6 neighbour advertisements
	Elsewhere       time.Duration // period on interfaces that do not carry adverts; 0: none
	ElsewhereAll    bool          // on all these interfaces, not only on those with a virtual MAC
}

// SyncGroup is a vrrp_sync_group: instances that move together.
type SyncGroup struct {
	Name      string
	Instances []string
	Notify    Notify
	Pos       syntax.Pos
}

// Cluster is the cluster block: the members that share the claims.
type Cluster struct {
	Name      string
	Nodes     []Member
	Witnesses []Member      // witnesses in the mesh; with a Witness they may also run etcd
	MeshPort  uint16        // default 7946
	Networks  []MeshNetwork // what mesh_network adds and removes
	KeyFile   string
	Insecure  bool // insecure on: the mesh is not encrypted; every status shows a warning
	Quorum    bool // mode quorum: use promises even with fewer than three members
	// Veto is the line mode veto: the operator accepts that both nodes of a pair without a witness can hold a VIP.
	Veto bool `json:",omitempty"`
	// PartsAlways is parting_vote always: the vote that a node leaves at a clean stop counts without a notice of the witness.
	PartsAlways bool
	// AdvisoryChecks are the names in advisory_checks: scripts and processes whose failure need not move a VIP.
	AdvisoryChecks []string `json:",omitempty"`
	// Metrics is where members serve metrics. Port 0: they do not. No address: each member uses its own.
	Metrics netip.AddrPort
	Alert   reading.Command // tells people about incidents
	// AlertMail tells them by the mail settings of global_defs instead: alert smtp.
	AlertMail bool
	Pos       syntax.Pos
	// Kept means that solovip has written the file with the block, and nobody has edited its members since: see Keep.
	Kept bool

	block syntax.Pos // where the block begins
}

// Member is a node or a witness of the cluster.
type Member struct {
	Name string
	Addr netip.Addr
	Pos  syntax.Pos
}

// Witness is the witness block: the etcd that grants leases.
type Witness struct {
	Endpoints   []string // http:// or https:// URLs
	CAFile      string
	CertFile    string
	CertKeyFile string
	Timing      Timing
	Pos         syntax.Pos
	Compact     bool // the nodes compact the etcd's history
}

// Timing is the timing of the witness block: a name or three durations.
type Timing struct {
	Name              string        // "auto" (default), "fast", "wan" or "custom"
	Renew, Hold, Wait time.Duration // only with "custom"
	Pos               syntax.Pos
}

// Isolation is the choice of on_isolation: what a node in mode veto does when it reaches no peer by any path.
type Isolation uint8

// The choices of on_isolation.
const (
	IsolationClaim Isolation = iota + 1 // take the claim, like plain VRRP (default)
	IsolationHold                       // take no claims, but keep those that are held
	IsolationFence                      // take the claim after a fence agent has confirmed that the peer is off
)

// Gate is the mechanism that silences an address at its deadline when the daemon cannot remove it.
type Gate uint8

// The choices of gate.
const (
	GateOn       Gate = iota // nftables (default)
	GateLifetime             // only the lifetime of the address, which ends later than the deadline
	GateOff                  // nothing; not allowed where permissions expire
)

// Permits reports whether this configuration uses permissions that expire, as the modes lease and quorum do.
func (c *Config) Permits() bool {
	return c.Cluster != nil && (c.Witness != nil || c.Bucket != nil || c.Cluster.Quorum || len(c.Cluster.Nodes)+len(c.Cluster.Witnesses) >= 3)
}

// Fencing is the fencing block.
type Fencing struct {
	OnIsolation Isolation
	Gate        Gate
	Reference   netip.Addr
	Watchdog    Watchdog
	ClearAfter  time.Duration // how long a fenced node stays out at least; default 30 s; 0: manual
	Agents      []Agent
	Pos         syntax.Pos

	AgentTestInterval time.Duration // how often the agents are tested; default 1 min
}

// Watchdog contains the settings of the hardware watchdog.
type Watchdog struct {
	Mode   WatchdogMode
	Device string // empty: no watchdog
}

// WatchdogMode says whether the watchdog is required. The zero mode uses none.
type WatchdogMode uint8

// The modes of a watchdog.
const (
	WatchdogOff WatchdogMode = iota
	WatchdogPreferred
	WatchdogRequired
)

// Agent is a fence agent: a program that switches another node off, with its parameters.
type Agent struct {
	Name       string        // of the program, for example fence_ipmilan
	Node       string        // the node that it switches off; empty: any node but this one
	Reboot     bool          // switch the node on again after it was verified to be off
	Delay      time.Duration // head start of the first of two nodes that would shoot each other
	Timeout    time.Duration // of each run of the agent
	Verify     time.Duration // how long to wait for the agent's status to become off
	Retries    int           // number of further attempts after a failure
	Parameters []Parameter   // passed to the agent unchanged
	Pos        syntax.Pos
}

// Parameter is one key=value line of an agent's standard input.
type Parameter struct {
	Key, Value string
}

// Host returns the member of the cluster that has one of the given addresses, whether it is a witness, and
// whether a member was found.
func (c *Cluster) Host(addrs []netip.Addr) (m Member, witness, ok bool) {
	for _, a := range addrs {
		for _, n := range c.Nodes {
			if n.Addr == a.Unmap() {
				return n, false, true
			}
		}
		for _, n := range c.Witnesses {
			if n.Addr == a.Unmap() {
				return n, true, true
			}
		}
	}
	return Member{}, false, false
}
