package scenario

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Verb is the action of a step.
type Verb string

// The verbs. Faults begin and end at once. An operator's command, which only solovip has, takes until it is done.
// Await, Hold, Phase and Forge take time.
const (
	Start  Verb = "start"  // start the daemons of Host, or of all hosts
	Stop   Verb = "stop"   // ask Host's daemon to stop (SIGTERM)
	Kill   Verb = "kill"   // SIGKILL for every daemon process on Host; its kernel continues
	Freeze Verb = "freeze" // SIGSTOP for every daemon process on Host
	Thaw   Verb = "thaw"   // SIGCONT for every daemon process on Host

	KillWorker   Verb = "kill-worker"   // SIGKILL for the worker, the process of Host's daemon that does the work
	FreezeWorker Verb = "freeze-worker" // SIGSTOP for the worker
	KillGuardian Verb = "kill-guardian" // SIGKILL for the guardian, the process that keeps the worker running
	EndService   Verb = "kill-service"  // SIGKILL for Host's guarded service only
	HangService  Verb = "hang-service"  // SIGSTOP for Host's guarded service, so that it answers nobody
	FlushRules   Verb = "flush-rules"   // somebody removes all nftables rules on Host
	BreakService Verb = "break-service" // Host's guarded service cannot be started again
	StartService Verb = "start-service" // somebody starts Host's plain service again
	Assign       Verb = "assign"        // somebody adds the VIP on Host by hand
	Fill         Verb = "fill-disk"     // the disk is full where Host's daemon keeps its state

	PowerOff        Verb = "power-off"        // Host's link goes down and every process is killed, at the same instant
	PowerOn         Verb = "power-on"         // Host boots again: its link comes up, and its daemons start
	Unplug          Verb = "unplug"           // Host's switch port loses its carrier
	Plug            Verb = "plug"             // the carrier comes back
	Cut             Verb = "cut"              // the switch stops all traffic between Host and Peer
	Join            Verb = "join"             // ends Cut
	Block           Verb = "block"            // the switch stops Traffic between Host and Peer; Way is seen from Host
	Unblock         Verb = "unblock"          // ends every Block between the two hosts
	Drop            Verb = "drop"             // Host's own firewall drops Traffic, in the direction Way
	Allow           Verb = "allow"            // ends every Drop on Host
	Mute            Verb = "mute"             // Host's switch port forwards nothing in the direction Way, and keeps its carrier
	Unmute          Verb = "unmute"           // ends every Mute of Host
	SwitchOff       Verb = "switch-off"       // the switch of Link, or each one, forwards nothing; the hosts keep their carrier
	SwitchOn        Verb = "switch-on"        // ends SwitchOff
	SlowLink        Verb = "slow-link"        // a round trip to Host takes For longer
	MendLink        Verb = "mend-link"        // ends SlowLink
	LinkDown        Verb = "link-down"        // Host's interface is set down, as by ip link set down
	LinkUp          Verb = "link-up"          // Host's interface is set up again
	DeleteInterface Verb = "delete-interface" // Host's interface disappears, as when bonds, bridges or VLANs restart
	MakeInterface   Verb = "make-interface"   // there is an interface of that name again, with its address
	RenameInterface Verb = "rename-interface" // Host's interface gets another name, as by udev or an operator
	RegainName      Verb = "regain-name"      // it has its previous name again
	LoseAddresses   Verb = "lose-addresses"   // Host's interface loses all addresses, as when other networks restart
	RegainAddress   Verb = "regain-address"   // Host's own address returns
	ChangeAddress   Verb = "change-address"   // Host's own address is replaced by Addr, as by a new DHCP lease

	Flap      Verb = "flap"           // Host's switch port loses and regains its carrier, again and again for the time For
	SlowDisk  Verb = "slow-disk"      // every write of Host's daemon takes For longer to reach the disk
	MendDisk  Verb = "mend-disk"      // ends SlowDisk and Fill
	Load      Verb = "load"           // for the time For Host sends many requests to the VIP; the next steps do not wait
	Reclaim   Verb = "reclaim-memory" // for the time For Host's daemons lose each page that is not locked; the next steps do not wait
	Wipe      Verb = "wipe"           // remove the state that Host's daemon keeps over restarts; the daemon must have ended
	Forge     Verb = "forge"          // Host sends adverts of the highest priority, one every 100 ms for the time For
	Lead      Verb = "lead"           // make Host the leader of the etcd
	Await     Verb = "await"          // wait until Event has lasted for For without a break, but at most Within
	Clock     Verb = "clock"          // the wall clock jumps by For; all hosts share it
	MarkReady Verb = "ready"          // from now on silence counts
	Hold      Verb = "hold"           // let the fault last For
	Phase     Verb = "phase"          // wait up to For, as the run's seed says: the next step meets daemons in any phase

	Handover     Verb = "handover"      // an operator on Host: give the claim to Peer; without Peer the node chooses
	StandbyOn    Verb = "standby-on"    // an operator on Host: give away what the node holds, and take nothing
	StandbyOff   Verb = "standby-off"   // ends StandbyOn
	FenceNow     Verb = "fence-now"     // an operator on Host: let go of the claim by force
	FenceClear   Verb = "fence-clear"   // let Host take part again
	Take         Verb = "take"          // an operator on Host: hold the claim, because I vouch that the others are off
	MemberAdd    Verb = "member-add"    // an operator on Host: add Peer to the cluster
	MemberRemove Verb = "member-remove" // an operator on Host: remove Peer from the cluster
	Edit         Verb = "edit"          // an operator replaces Old by New in Host's configuration
	Reload       Verb = "reload"        // Host's daemon reloads its configuration (SIGHUP)
	Install      Verb = "install"       // Host gets the program and configuration of System, for its next start
	TakeOver     Verb = "take-over"     // restart the daemon's program and keep what it holds, as after an upgrade
)

// Traffic is the kind of traffic that a Drop or Block step stops.
type Traffic string

// The kinds of traffic.
const (
	VRRPAdverts    Traffic = "vrrp"    // IP protocol 112
	MeshTraffic    Traffic = "mesh"    // the mesh port, UDP and TCP
	WitnessTraffic Traffic = "witness" // the witness's port
	IPTraffic      Traffic = "ip"      // every IP packet except on loopback
	ARPTraffic     Traffic = "arp"     // every ARP packet
	AllTraffic     Traffic = "all"     // IP and ARP
	// UnaskedTraffic is incoming IP traffic that firewalld rejects in its default zone. It lets through answers, ping
	// and SSH, and here also the guarded service, which an operator would have opened. Only for Drop, with the
	// direction In.
	UnaskedTraffic Traffic = "unasked"
)

// Way is a direction.
type Way string

// The directions, seen from the host. The zero Way is both.
const (
	Both Way = ""
	In   Way = "in"
	Out  Way = "out"
)

// Event is something that the lab can see from outside.
type Event string

// The events. All are about Host.
const (
	Answers Event = "answers" // Host answers ARP for the VIP; others may, too
	Alone   Event = "alone"   // only Host answers ARP for the VIP
	Serves  Event = "serves"  // only Host answers ARP for the VIP, and its service answers there
	Silent  Event = "silent"  // Host does not answer ARP for the VIP
	Ended   Event = "ended"   // Host's daemon does not run
	Served  Event = "served"  // the service of any node answers Host, the client
)

// Step is one thing that the lab does or waits for.
type Step struct {
	Do      Verb          `json:"do"`
	Host    string        `json:"host,omitempty"`
	Peer    string        `json:"peer,omitempty"`    // Cut, Join, Block, Unblock; Drop: the only peer; Handover: to it
	Traffic Traffic       `json:"traffic,omitempty"` // Drop, Block
	Way     Way           `json:"way,omitempty"`     // Drop, Block, Mute
	Event   Event         `json:"event,omitempty"`   // Await
	For     time.Duration `json:"for_ns,omitempty"`  // Await, Hold, Phase, Forge; Clock: negative: back
	Within  time.Duration `json:"within_ns,omitempty"`
	Free    bool          `json:"free,omitempty"`    // Hold: any longer time would do, see Lasting
	Percent int           `json:"percent,omitempty"` // Drop: the share that is dropped, at random; 0: all
	Link    string        `json:"link,omitempty"`    // steps about cables and interfaces: one of Host's; empty: all
	Addr    netip.Addr    `json:"addr,omitzero"`     // ChangeAddress
	Claim   string        `json:"claim,omitempty"`   // Await, Handover, FenceNow; empty: the first claim
	Old     string        `json:"old,omitempty"`     // Edit
	New     string        `json:"new,omitempty"`     // Edit
	System  System        `json:"system,omitempty"`  // Install; empty: the system under test
}

// begin returns the first steps of a scenario: start the daemons, and wait until the host holds. A random pause
// follows, so that the next step meets the daemons in any phase of their periodic work.
func begin(host string) []Step {
	return []Step{
		{Do: Start},
		{Do: Await, Event: Serves, Host: host, For: 2 * time.Second, Within: 30 * time.Second},
		{Do: MarkReady},
		{Do: Phase, For: time.Second},
	}
}

// String describes the step.
func (s Step) String() string {
	switch s.Do {
	case Start:
		if s.Host == "" {
			return "start all daemons"
		}
		return "start the daemons on " + s.Host
	case Stop:
		return "stop " + s.Host + " cleanly"
	case Kill, Freeze, Thaw:
		return fmt.Sprintf("%s every daemon process on %s", s.Do, s.Host)
	case EndService:
		return "kill the service on " + s.Host
	case HangService:
		return "make the service on " + s.Host + " hang"
	case FlushRules:
		return "flush all nftables rules on " + s.Host
	case BreakService:
		return "break the configuration of the service on " + s.Host
	case Assign:
		return "put the VIP on " + s.Host + " by hand"
	case KillWorker:
		return "kill solovip's main (worker) process on " + s.Host
	case FreezeWorker:
		return "freeze solovip's main (worker) process on " + s.Host
	case KillGuardian:
		return "kill solovip's supervisor process on " + s.Host
	case Fill:
		return "fill the disk of " + s.Host
	case PowerOff:
		return "power off " + s.Host
	case PowerOn:
		return "power on " + s.Host
	case Unplug, Plug, LinkDown, LinkUp, Flap, DeleteInterface, MakeInterface, RenameInterface, RegainName, LoseAddresses, RegainAddress, ChangeAddress:
		return s.cable()
	case SlowDisk, MendDisk, Load, Reclaim, Edit, Reload, Install, StartService, SlowLink, MendLink, Mute, Unmute, SwitchOff, SwitchOn:
		return s.upkeep()
	case Cut, Join:
		verb := map[Verb]string{Cut: "cut", Join: "restore"}[s.Do]
		return fmt.Sprintf("%s the connection between %s and %s at the switch", verb, s.Host, s.Peer)
	case Block, Unblock:
		return s.block()
	case Drop:
		return s.drop()
	case Allow:
		return s.Host + "'s firewall stops dropping traffic"
	case Wipe:
		return "delete the daemon's stored state on " + s.Host
	case Forge:
		return fmt.Sprintf("%s sends forged adverts with priority 255 for %s", s.Host, duration(s.For))
	case Lead:
		return "make " + s.Host + " the etcd leader"
	case Handover, StandbyOn, StandbyOff, TakeOver, FenceNow, FenceClear, Take, MemberAdd, MemberRemove:
		return s.order()
	case Clock:
		if s.For < 0 {
			return "the wall clock of all hosts jumps back by " + duration(-s.For)
		}
		return "the wall clock of all hosts jumps forward by " + duration(s.For)
	case Phase:
		return fmt.Sprintf("wait for a random time of at most %s", duration(s.For))
	case Await:
		return "wait until " + s.event()
	case MarkReady:
		return "ready"
	case Hold:
		return "wait for " + duration(s.For)
	}
	return string(s.Do)
}

// Order returns the solovip command with which an operator gives this order to a node. It returns nil if the step is
// not an order.
func (s Step) Order() []string {
	switch {
	case s.Do == TakeOver:
		return []string{"node", "--take-over"}
	case slices.Contains([]Verb{Handover, StandbyOn, StandbyOff, FenceNow, FenceClear, Take, MemberAdd, MemberRemove}, s.Do):
		return strings.Split(string(s.Do), "-")
	}
	return nil
}

func (s Step) order() string {
	text := fmt.Sprintf("on %s: solovip %s", s.Host, strings.Join(s.Order(), " "))
	if s.Claim != "" {
		text += " " + s.Claim
	}
	switch {
	case s.Do == MemberAdd || s.Do == MemberRemove:
		text += " " + s.Peer
	case s.Peer != "":
		text += " --to " + s.Peer
	}
	return text
}

func (t Traffic) words() string {
	return map[Traffic]string{
		VRRPAdverts: "VRRP", MeshTraffic: "mesh traffic", WitnessTraffic: "witness traffic",
		IPTraffic: "all IP traffic", ARPTraffic: "ARP", AllTraffic: "everything", UnaskedTraffic: "unsolicited incoming traffic",
	}[t]
}

func (s Step) drop() string {
	if s.Traffic == UnaskedTraffic {
		return s.Host + "'s firewall starts with default rules, which reject unsolicited incoming traffic"
	}
	share := ""
	if s.Percent > 0 {
		share = fmt.Sprintf("%d %% of ", s.Percent)
	}
	text := fmt.Sprintf("%s's firewall drops %s%s", s.Host, share, s.Traffic.words())
	switch s.Way {
	case In:
		text += " coming in"
	case Out:
		text += " going out"
	case Both:
	}
	if s.Peer != "" {
		text += map[Way]string{Both: " to and from ", In: " from ", Out: " to "}[s.Way] + s.Peer
	}
	return text
}

func (s Step) block() string {
	if s.Do == Unblock {
		return fmt.Sprintf("the switch forwards all traffic between %s and %s again", s.Host, s.Peer)
	}
	text := "the switch drops " + s.Traffic.words()
	switch s.Way {
	case In:
		return fmt.Sprintf("%s from %s to %s", text, s.Peer, s.Host)
	case Out:
		return fmt.Sprintf("%s from %s to %s", text, s.Host, s.Peer)
	case Both:
	}
	return fmt.Sprintf("%s between %s and %s", text, s.Host, s.Peer)
}

// cable describes a step that concerns a cable.
func (s Step) cable() string {
	host := s.Host
	if s.Link != "" {
		host += " (" + s.Link + ")"
	}
	if s.Do == Flap {
		return fmt.Sprintf("the link of %s flaps for %s, as with a loose cable", host, duration(s.For))
	}
	return fmt.Sprintf(map[Verb]string{
		Unplug: "unplug the cable of %s", Plug: "plug the cable of %s back in",
		LinkDown: "set the interface of %s down", LinkUp: "set the interface of %s up",
		DeleteInterface: "delete the interface of %s", MakeInterface: "create the interface of %s again",
		RenameInterface: "rename the interface of %s", RegainName: "restore the original name of the interface of %s",
		LoseAddresses: "remove all addresses from the interface of %s", RegainAddress: "restore the host address of %s",
		ChangeAddress: "change the host address of %s",
	}[s.Do], host)
}

// upkeep describes a step that changes a daemon's configuration, or what the daemon runs on.
func (s Step) upkeep() string {
	link := ""
	if s.Link != "" {
		link = " (" + s.Link + ")"
	}
	way := map[Way]string{In: " to " + s.Host, Out: " from " + s.Host}[s.Way]
	return map[Verb]string{
		StartService: "start the service on " + s.Host,
		SlowLink:     fmt.Sprintf("add %s of latency to each round trip to %s", duration(s.For), s.Host),
		MendLink:     "remove the added latency to " + s.Host,
		Mute:         fmt.Sprintf("the switch port of %s%s drops all traffic%s, but the link stays up", s.Host, link, way),
		Unmute:       "the switch port of " + s.Host + " forwards traffic again",
		SwitchOff:    "the switch" + link + " stops forwarding traffic",
		SwitchOn:     "the switch" + link + " forwards traffic again",
		SlowDisk:     fmt.Sprintf("the disk of %s takes %s longer for each write", s.Host, duration(s.For)),
		MendDisk:     "the disk of " + s.Host + " works normally again",
		Load:         fmt.Sprintf("%s sends requests to the service as fast as it can for %s", s.Host, duration(s.For)),
		Reclaim:      fmt.Sprintf("%s is short of memory for %s", s.Host, duration(s.For)),
		Edit:         fmt.Sprintf("on %s: replace %q with %q in the configuration", s.Host, s.Old, s.New),
		Reload:       "on " + s.Host + ": reload the configuration",
		Install:      fmt.Sprintf("install %s on %s", cmp.Or(string(s.System), "the system under test"), s.Host),
	}[s.Do]
}

func (s Step) event() string {
	text := map[Event]string{
		Answers: s.Host + " answers for the VIP",
		Alone:   s.Host + " is the only node that answers for the VIP",
		Serves:  s.Host + " is the only node that answers for the VIP, and its service responds",
		Silent:  s.Host + " no longer answers for the VIP",
		Ended:   "the daemon on " + s.Host + " has exited",
		Served:  "the client " + s.Host + " gets answers from the service",
	}[s.Event]
	if s.Claim != "" {
		text = strings.Replace(text, "the VIP", "the VIP of "+s.Claim, 1)
	}
	if s.For > 0 {
		text += " (for " + duration(s.For) + " without a break)"
	}
	return text
}

// Missed returns the message for an Await step that saw nothing before its deadline.
func (s Step) Missed() string {
	return fmt.Sprintf("timed out after %s waiting until %s", duration(s.Within), s.event())
}
