package settings

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/fencing/guard"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/rawip"
	"github.com/solovip/solovip/vrrp/speaker"
	"github.com/solovip/solovip/vrrp/vip"
)

// Settings is a configuration in the form that a node's daemon needs.
type Settings struct {
	Node      node.Config // for the decisions
	Config    *config.Config
	Self      config.Member       // this host as a member; zero without a cluster
	Instances map[string]Instance // by name
	Claims    map[string]Claim    // by name
	Trackers  []Tracker
	// Turn is the shortest time between two rounds of timers in the daemon. Without it a thousand instances would
	// wake the daemon a thousand times a second.
	Turn time.Duration
}

// Instance has the daemon's settings for one VRRP instance.
type Instance struct {
	Claim      string // to which it belongs
	Socket     rawip.Config
	Links      []holding.Link // interfaces that have its virtual MAC address
	Near       speaker.Near   // from whom adverts are accepted
	Signing    *vrrp.Signing  // nil: they are not signed. A reload changes it in place
	Interval   time.Duration  // between two adverts
	Addresses  []vip.Address
	Elsewhere  []vip.Address // addresses on interfaces without adverts: they are announced from time to time
	GARP, GNA  time.Duration // pause between two gratuitous ARP messages, or neighbour advertisements, on one interface
	Scripts    Scripts
	Priorities bool          // the notify FIFOs are told each change of the priority
	Owner      bool          // this host owns the addresses: priority 255 (RFC 9568 section 1.6)
	Speaks     speaker.State // whether its adverts could be sent when the configuration was read; the daemon fills it in
}

// Claim has the daemon's settings for one claim.
type Claim struct {
	Instances []string
	Addresses []vip.Address
	Extras    holding.Extras // routes and rules
	Guards    []guard.Config // guarded services that run only where the claim is held
	Always    []guard.Config // guarded services that run on every node
	Scripts   Scripts        // of the sync group
	Lifetime  time.Duration  // of addresses that are held without a deadline
	Patience  time.Duration  // the shortest time that backups wait for an advert
	Routed    []vip.Address  // addresses of the claim that are for routing only
	Reset     []vip.Address  // addresses of the claim whose connections are reset at an orderly release
}

// Scripts are the notify scripts of an instance or a sync group. They take much memory, unless there are none.
type Scripts struct{ notify *config.Notify }

func scripts(n config.Notify) Scripts {
	if reflect.ValueOf(n).IsZero() {
		return Scripts{}
	}
	return Scripts{new(n)}
}

// Notify returns the scripts.
func (s Scripts) Notify() config.Notify {
	if s.notify == nil {
		return config.Notify{}
	}
	return *s.notify
}

// New returns the settings for the host that has the given addresses. cfg must have no errors. The error says why
// this host cannot run a node with it, and has the position in the configuration.
func New(cfg *config.Config, host []netip.Addr) (*Settings, error) {
	s := &Settings{
		Config:    cfg,
		Instances: map[string]Instance{},
		Claims:    map[string]Claim{},
	}
	s.Node = node.Config{Name: cfg.Global.RouterID, Mode: arbiter.ModeVRRP, ClearAfter: cfg.Fencing.ClearAfter, Pause: pause, Together: true}
	s.Node.Watchdog = map[config.WatchdogMode]node.WatchdogMode{
		config.WatchdogPreferred: node.WatchdogPreferred, config.WatchdogRequired: node.WatchdogRequired,
	}[cfg.Fencing.Watchdog.Mode]
	if cfg.Cluster != nil {
		if err := s.cluster(host); err != nil {
			return nil, err
		}
	}
	instances, grouped := cfg.Instances, map[string]bool{}
	for _, g := range cfg.SyncGroups {
		var members []config.Instance
		for _, name := range g.Instances {
			grouped[name] = true
			if in, there := named(instances, name, func(in config.Instance) string { return in.Name }); there {
				members = append(members, in)
			}
		}
		if len(members) > 0 {
			s.claim(g.Name, true, g.Notify, members)
		}
	}
	for _, in := range instances {
		if !grouped[in.Name] {
			s.claim(in.Name, false, config.Notify{}, []config.Instance{in})
		}
	}
	for _, b := range cfg.BFDInstances { // also those that no instance tracks: the neighbour or a real server may need them
		s.follow(Tracker{Tracker: node.Tracker{Kind: node.BFD, Name: b.Name}}, "")
	}
	slices.SortFunc(s.Node.Claims, func(a, b node.ClaimConfig) int { return cmp.Compare(a.Name, b.Name) })
	s.Turn = turn(instances)
	s.align()
	err := s.timing()
	return s, err
}

// LeftOut returns the guarded services with run_on master whose claims are left out for an error, by the names of those claims.
// A service that another claim guards, too, is left to that one.
func (s *Settings) LeftOut() map[string]Claim {
	names := func(g config.Guard) []string { // another guard may have the same pid file, and other commands
		return append(identity(g, s.Config.Cluster), cmp.Or(g.PIDFile, g.Name))
	}
	used := map[string]bool{}
	for _, g := range s.Config.Guards {
		if _, runs := s.Claims[g.Protects]; runs || g.Always {
			for _, name := range names(g) {
				used[name] = true
			}
		}
	}
	all := map[string]Claim{}
	for _, g := range s.Config.Guards {
		if !slices.ContainsFunc(names(g), func(name string) bool { return used[name] }) {
			all[g.Protects] = Claim{Guards: append(all[g.Protects].Guards, service(g))}
		}
	}
	return all
}

// turn returns the value of Turn: it grows with the number of instances, and is at most a fiftieth of the shortest
// advertisement interval.
func turn(instances []config.Instance) time.Duration {
	most := time.Duration(len(instances)) * 20 * time.Microsecond
	for _, in := range instances {
		most = min(most, in.AdvertInt/50)
	}
	return most
}

// pause is the time for one claim: a thousand of them are settled for ordinary news at most twice a second.
const pause = 500 * time.Microsecond

// many is how many instances are so many that the host sends their adverts together.
const many = 64

// align makes many instances send their adverts together, five times in each interval.
func (s *Settings) align() {
	if len(s.Instances) < many {
		return
	}
	for _, c := range s.Node.Claims {
		for i := range c.Instances {
			v := &c.Instances[i].VRRP
			v.Align = v.AdvertInterval / 5
		}
	}
}

// Mode returns the mode that a configuration asks for.
func Mode(cfg *config.Config) arbiter.Mode {
	switch {
	case cfg.Cluster == nil:
		return arbiter.ModeVRRP
	case cfg.Witness != nil:
		return arbiter.ModeLease
	case cfg.Permits():
		return arbiter.ModeQuorum
	}
	return arbiter.ModeVeto
}

// NotWitness returns an *Error if the host with these addresses is a witness of the configuration's cluster.
func NotWitness(cfg *config.Config, host []netip.Addr) error {
	if c := cfg.Cluster; c != nil {
		if self, isWitness, _ := c.Host(host); isWitness {
			return &Error{self.Pos, fmt.Errorf("this host (%s, %v) is a witness of cluster %s: run `solovip witness` here, not `solovip node`", self.Name, self.Addr, c.Name)}
		}
	}
	return nil
}

// cluster determines the mode, and which member this host is.
func (s *Settings) cluster(host []netip.Addr) error {
	c := s.Config.Cluster
	self, _, ok := c.Host(host)
	if !ok {
		return &Error{c.Pos, fmt.Errorf("no node of cluster %s has an address of this host (%s): "+
			"add this host to the cluster block, or assign one of the nodes' addresses to this host",
			c.Name, AddressList(host))}
	}
	if err := NotWitness(s.Config, host); err != nil {
		return err
	}
	s.Self = self
	s.Node.Name = self.Name
	s.Node.Mode = Mode(s.Config)
	s.Node.Members = Members(c, s.Node.Mode)
	s.Node.Parting.Always = c.PartsAlways
	s.Node.MeshPort = c.MeshPort
	s.Node.WitnessPorts = witnessPorts(s.Config.Witness)
	if b := s.Config.Bucket; b != nil {
		s.Node.Bucket = b.URL
	}
	s.Node.Agents = len(s.Config.Fencing.Agents) > 0
	s.Node.Isolation = arbiter.IsolationHold // also for unknown values
	switch s.Config.Fencing.OnIsolation {
	case config.IsolationClaim:
		s.Node.Isolation = arbiter.IsolationClaim
	case config.IsolationFence:
		s.Node.Isolation = arbiter.IsolationFence
	case config.IsolationHold:
	}
	for _, a := range s.Config.Fencing.Agents {
		s.Node.ShotDelay = max(s.Node.ShotDelay, a.Delay)
	}
	s.Node.Reference = s.Config.Fencing.Reference.IsValid() && s.Node.Mode == arbiter.ModeVeto
	return nil
}

// Members returns the members that the cluster block names.
func Members(c *config.Cluster, mode arbiter.Mode) arbiter.Members {
	var list []arbiter.Member
	for _, m := range c.Nodes {
		list = append(list, arbiter.Member{Name: m.Name, Address: m.Addr})
	}
	for _, m := range c.Witnesses {
		list = append(list, arbiter.Member{Name: m.Name, Address: m.Addr, Witness: true})
	}
	return arbiter.NewMembers(mode, list)
}

// AddressList returns the addresses of a host that could identify it as a member, as text.
func AddressList(addrs []netip.Addr) string {
	var parts []string
	for _, a := range addrs {
		if !a.IsLinkLocalUnicast() && !a.IsLoopback() {
			parts = append(parts, a.String())
		}
	}
	return strings.Join(parts, ", ")
}

// claim adds a claim with its instances and guarded services.
func (s *Settings) claim(name string, group bool, notify config.Notify, members []config.Instance) {
	c := node.ClaimConfig{Name: name, Group: group, Checks: s.Config.HealthChecks[name]}
	set := Claim{Scripts: scripts(notify)}
	for _, in := range members {
		is := instance(in, s.Config.Global)
		is.Claim = name
		s.Instances[in.Name] = is
		set.Addresses = append(set.Addresses, is.Addresses...)
		if in.NoAccept {
			set.Routed = append(set.Routed, is.Addresses...)
		}
		if in.ResetConnections && !is.Owner { // an owner keeps its addresses, and is administered by them
			set.Reset = append(set.Reset, is.Addresses...)
		}
		set.Extras = set.Extras.Join(in.Extras)
		set.Lifetime = max(set.Lifetime, node.FreeLifetime(in.AdvertInt, in.DownAdverts))
		if wait := in.AdvertInt * time.Duration(max(in.DownAdverts-1, 1)); set.Patience == 0 || wait < set.Patience {
			set.Patience = wait
		}
		c.Instances = append(c.Instances, s.decided(name, in))
	}
	s.guards(&c, &set)
	for i, in := range members {
		set.Instances = append(set.Instances, in.Name)
		c.Instances[i].Version = version(s.Instances[in.Name].Socket, s.Instances[in.Name].Near)
	}
	s.Claims[name] = set
	s.Node.Claims = append(s.Node.Claims, c)
}

// version returns a short text that changes with the settings.
func version(settings ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%+v", settings))
	return hex.EncodeToString(sum[:16])
}

// instance returns the daemon's settings for an instance.
func instance(in config.Instance, global config.Global) Instance {
	is := Instance{
		Socket: rawip.Config{
			Interface: cmp.Or(in.AdvertBy, in.Interface), Base: in.Interface, Source: in.UnicastSrc, Group: in.McastGroup,
			Peers: in.UnicastPeers, VRID: in.VRID, TTL: in.Conduct.TTL,
		},
		GARP: in.GARP.Interval, GNA: in.GARP.NAInterval,
		Links:   in.Links,
		Near:    near(in),
		Signing: in.Signing, Interval: in.AdvertInt,
		Scripts: scripts(in.Notify), Priorities: in.NotifyPriority,
		Owner: in.Priority == vrrp.PriorityOwner || in.WasOwner,
	}
	if in.AuthAH {
		is.Socket.AHKey = []byte(in.AuthPass)
	}
	if !is.Socket.Source.IsValid() {
		is.Socket.Source = in.McastSrc
	}
	if !is.Socket.Group.IsValid() {
		is.Socket.Group = global.McastGroup
	}
	for _, a := range slices.Concat(in.Addresses, in.Excluded) {
		if a.Unheld {
			continue
		}
		is.Addresses = append(is.Addresses, vip.Address{
			Prefix: a.Prefix, Interface: cmp.Or(a.Interface, in.Interface), Label: a.Label, Broadcast: a.Broadcast, Scope: a.Scope,
			Preferred: a.Preferred,
		})
	}
	for _, a := range is.Addresses {
		virtual := slices.ContainsFunc(in.Links, func(l holding.Link) bool { return l.Name == a.Interface })
		if a.Interface != is.Socket.Interface && (virtual || in.GARP.ElsewhereAll) {
			is.Elsewhere = append(is.Elsewhere, a)
		}
	}
	return is
}

// near returns from whom an instance accepts adverts; nil: from everybody.
func near(in config.Instance) speaker.Near {
	if !in.Conduct.CheckSource {
		return nil
	}
	peers := speaker.Near{}
	for _, p := range in.UnicastPeers {
		peers[p] = speaker.TTL{Least: 0, Most: 255}
		if h, given := in.Conduct.Hops[p]; given {
			peers[p] = speaker.TTL(h)
		}
	}
	return peers
}

// decided returns the node's settings for an instance.
func (s *Settings) decided(claim string, in config.Instance) node.InstanceConfig {
	v := vrrp.Config{
		Name: in.Name, VRID: vrrp.VRID(in.VRID), Version: vrrp.Version(in.Version), Priority: in.Priority,
		AdvertInterval: in.AdvertInt, Preempt: !in.NoPreempt, PreemptDelay: in.PreemptDelay,
		InitialMaster: in.State == "MASTER", AuthPass: in.AuthPass, AuthAH: in.AuthAH, DownAdverts: in.DownAdverts,
		SkipAddressCheck: in.SkipAddrs, AnyAddresses: in.Doubt != "", PlainChecksum: in.Conduct.PlainChecksum, GroupChecksum: in.Conduct.GroupChecksum,
		LowerSilent: in.Conduct.LowerSilent, HigherAnswer: in.Conduct.HigherAnswer, OwnerDeaf: in.Conduct.OwnerDeaf,
		GARP: vrrp.GARP{
			Delay: in.GARP.Delay, Repeat: in.GARP.Repeat,
			LowerPrioDelay: in.GARP.LowerPrioDelay, LowerPrioRepeat: in.GARP.LowerPrioRepeat,
			Refresh: in.GARP.Refresh, RefreshRepeat: in.GARP.RefreshRepeat, Elsewhere: in.GARP.Elsewhere,
		},
	}
	for _, a := range in.Addresses {
		v.Addresses = append(v.Addresses, a.Prefix.Addr())
	}
	var beside []netip.Addr
	for _, a := range in.Excluded {
		beside = append(beside, a.Prefix.Addr())
	}
	return node.InstanceConfig{VRRP: v, Interface: in.Interface, Beside: beside, Unheld: unheld(in), Tracks: s.tracks(claim, in)}
}

// unheld returns the addresses of an instance that only another one puts on this host.
func unheld(in config.Instance) (addrs []netip.Addr) {
	all := slices.Concat(in.Addresses, in.Excluded)
	for _, a := range all {
		holds := func(other config.Address) bool { return !other.Unheld && other.Prefix.Addr() == a.Prefix.Addr() }
		if a.Unheld && !slices.ContainsFunc(all, holds) {
			addrs = append(addrs, a.Prefix.Addr())
		}
	}
	return addrs
}

// Gated reports whether addresses are silenced by the kernel's gate.
func (s *Settings) Gated() bool {
	return (s.Node.Mode == arbiter.ModeLease || s.Node.Mode == arbiter.ModeQuorum) && !s.Node.ByLifetime
}

// GuardNames returns the names of the services that run only where the claim is held.
func (c Claim) GuardNames() []string {
	var names []string
	for _, g := range c.Guards {
		names = append(names, g.Name)
	}
	return names
}
