package scenario

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/solovip/solovip/lab/verify"
)

// System is a system under test: solovip in one of its modes, or keepalived.
type System string

// The systems that the lab can run.
const (
	Lease      System = "lease"      // solovip with a witness
	Quorum     System = "quorum"     // solovip with a third voter: a witness without an etcd
	Bucket     System = "bucket"     // solovip in mode quorum, with an object store as the third voter
	Veto       System = "veto"       // solovip with a cluster of two nodes and no third member
	VRRP       System = "vrrp"       // solovip with a plain keepalived.conf
	Keepalived System = "keepalived" // the distribution's keepalived
)

// Systems returns all systems that the lab can run.
func Systems() []System { return []System{Lease, Quorum, Bucket, Veto, VRRP, Keepalived} }

// Solovip reports whether the system is solovip, in any mode.
func (s System) Solovip() bool { return s != Keepalived }

// Clustered reports whether the system has a cluster block, and therefore a mesh.
func (s System) Clustered() bool { return s.Permits() || s == Veto }

// Permits reports whether a node of the system needs permission to hold, so that two nodes never hold.
func (s System) Permits() bool { return s == Lease || s == Quorum || s == Bucket }

// String returns the name for reports.
func (s System) String() string {
	if s.Solovip() {
		return "solovip " + string(s)
	}
	return string(s)
}

// Role is the role of a host.
type Role string

// The roles.
const (
	Node    Role = "node"    // runs the system under test
	Witness Role = "witness" // runs the witness, if the system has one
	Etcd    Role = "etcd"    // a member of a plain etcd that serves as the witness, if the system has one
	Server  Role = "server"  // a real server; it answers at its own address like the guarded service
	Client  Role = "client"  // asks for the VIP; runs no daemon
	Router  Role = "router"  // the default router of the nodes; it answers ARP, and forwards nothing
)

// Host is a machine of the lab: a network namespace with an interface on the switch.
type Host struct {
	Name     string     `json:"name"`
	Role     Role       `json:"role"`
	Addr     netip.Addr `json:"addr"`
	Priority uint8      `json:"priority,omitempty"` // nodes only: the VRRP priority
	Second   netip.Addr `json:"second,omitzero"`    // on the second network; zero: not connected to it
}

// Claim is what the nodes compete for: an instance with one virtual address.
type Claim struct {
	Name    string       `json:"name"`
	VIP     netip.Prefix `json:"vip"`               // in the first or the second network of the hosts
	Prefers string       `json:"prefers,omitempty"` // the node that swaps priorities with the highest; empty: none
	Extra   int          `json:"extra,omitempty"`   // number of additional addresses
}

// Setting is one line of configuration that differs from what the lab writes. It replaces the line with the same
// keyword in its block. If there is none, it is added.
type Setting struct {
	Systems []System `json:"systems,omitempty"` // empty: all systems that have the block
	Nodes   []string `json:"nodes,omitempty"`   // empty: all
	Block   string   `json:"block"`             // one of Blocks, or a claim's name
	Line    string   `json:"line"`
}

// The blocks of settings. InstanceBlock is the block of each claim. LineBlock is not a real block: its lines are added
// before the instances.
const (
	GlobalBlock   = "global"
	InstanceBlock = "instance"
	ClusterBlock  = "cluster"
	WitnessBlock  = "witness"
	FencingBlock  = "fencing"
	GuardBlock    = "guard"
	LineBlock     = "line"
)

// Blocks returns the names of the blocks that settings can be in.
func Blocks() []string {
	return []string{GlobalBlock, InstanceBlock, ClusterBlock, WitnessBlock, FencingBlock, GuardBlock, LineBlock}
}

// On reports whether the setting applies to a node that runs this system.
func (s Setting) On(system System, node string) bool {
	return (len(s.Systems) == 0 || slices.Contains(s.Systems, system)) &&
		(len(s.Nodes) == 0 || slices.Contains(s.Nodes, node))
}

// Keyword returns the first word of the setting's line.
func (s Setting) Keyword() string {
	for keyword := range strings.FieldsSeq(s.Line) {
		return keyword
	}
	return ""
}

// File is the complete configuration of one node for one system.
type File struct {
	System System `json:"system"`
	Node   string `json:"node"`
	Text   string `json:"text"` // with placeholders %NAME%, which the lab replaces
}

// Scenario is a sequence of steps that a system under test goes through, with the results that are expected of it.
type Scenario struct {
	Name     string    `json:"name"`
	Text     string    `json:"text"` // one line, for lists
	Hosts    []Host    `json:"hosts"`
	Claims   []Claim   `json:"claims"`          // the first one has the guarded service
	Group    string    `json:"group,omitempty"` // the sync group of all claims; empty: none
	Web      bool      `json:"web,omitempty"`   // the guarded service is a real nginx, which answers only HTTP
	Plain    bool      `json:"plain,omitempty"` // the service has no guard: it runs on every node, and a vrrp_script checks it
	Begin    System    `json:"begin,omitempty"` // what the nodes run at first; empty: the system under test
	Settings []Setting `json:"settings,omitempty"`
	Files    []File    `json:"files,omitempty"`
	Steps    []Step    `json:"steps"`
	// Expect says what each system has to show. The scenario is not run on systems that are missing here.
	Expect map[System]verify.Expect `json:"expect"`
}

// FirstLink and SecondLink are the names of a host's interfaces on the two networks.
const (
	FirstLink  = "eth0"
	SecondLink = "eth1"
)

// Link returns the interface that has a claim's VIP: the one in the VIP's network.
func (s Scenario) Link(c Claim) string {
	for _, h := range s.Hosts {
		if h.Second.IsValid() && c.VIP.Masked().Contains(h.Second) {
			return SecondLink
		}
	}
	return FirstLink
}

// Managed reports whether there is a management network: the witness is only on the second network, so the mesh is there, too.
func (s Scenario) Managed() bool { return slices.ContainsFunc(s.Hosts, s.Apart) }

// Apart reports whether the host is a witness whose only address is in the network of all nodes' second addresses.
func (s Scenario) Apart(h Host) bool {
	return h.Role == Witness && !h.Second.IsValid() && !s.VIP().Masked().Contains(h.Addr) &&
		!slices.ContainsFunc(s.Named(Node), func(n Host) bool { return !netip.PrefixFrom(n.Second, s.VIP().Bits()).Contains(h.Addr) })
}

// Does reports whether any step does this to the host.
func (s Scenario) Does(verb Verb, host string) bool {
	return slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Do == verb && step.Host == host })
}

// Reclaims reports whether a host runs short of memory. Its files then have to be on a disk.
func (s Scenario) Reclaims() bool {
	return slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Do == Reclaim })
}

// Sets reports whether any node has a setting in this block that begins with the text.
func (s Scenario) Sets(block, text string) bool {
	return slices.ContainsFunc(s.Settings, func(set Setting) bool { return set.Block == block && strings.HasPrefix(set.Line, text) })
}

// MovesClock reports whether a step changes the wall clock. Such a scenario needs a virtual machine of its own.
func (s Scenario) MovesClock() bool {
	return slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Do == Clock })
}

// VIP returns the address of the first claim.
func (s Scenario) VIP() netip.Prefix { return s.Claims[0].VIP }

// On reports whether the scenario can be run on a system.
func (s Scenario) On(system System) bool {
	_, ok := s.Expect[system]
	return ok
}

// AdvertInterval returns the nodes' advert_int: the setting for all nodes, or 1 s.
func (s Scenario) AdvertInterval() time.Duration {
	for _, set := range s.Settings {
		seconds, ok := strings.CutPrefix(set.Line, "advert_int ")
		value, err := strconv.ParseFloat(seconds, 64)
		if ok && err == nil && set.Block == InstanceBlock && len(set.Systems)+len(set.Nodes) == 0 {
			return time.Duration(value * float64(time.Second))
		}
	}
	return time.Second
}

// Priority returns the VRRP priority of a node for a claim.
func (s Scenario) Priority(claim Claim, node Host) uint8 {
	highest := node
	preferred := node
	for _, h := range s.Named(Node) {
		if h.Priority > highest.Priority {
			highest = h
		}
		if h.Name == claim.Prefers {
			preferred = h
		}
	}
	switch {
	case claim.Prefers == "":
		return node.Priority
	case node.Name == preferred.Name:
		return highest.Priority
	case node.Name == highest.Name:
		return preferred.Priority
	}
	return node.Priority
}

// File returns the complete configuration of a node, if the scenario has one.
func (s Scenario) File(system System, node string) (text string, ok bool) {
	for _, f := range s.Files {
		if f.System == system && f.Node == node {
			return f.Text, true
		}
	}
	return "", false
}

// Lasting returns a copy of the scenario in which every fault without a fixed length lasts this long.
func (s Scenario) Lasting(window time.Duration) Scenario {
	s.Steps = slices.Clone(s.Steps)
	for i := range s.Steps {
		if s.Steps[i].Free {
			s.Steps[i].For = window
		}
	}
	return s
}

// Named returns the hosts with this role, in the order of their declaration.
func (s Scenario) Named(role Role) []Host {
	var hosts []Host
	for _, h := range s.Hosts {
		if h.Role == role {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// host returns the host with this name.
func (s Scenario) host(name string) (Host, bool) {
	for _, h := range s.Hosts {
		if h.Name == name {
			return h, true
		}
	}
	return Host{}, false
}
