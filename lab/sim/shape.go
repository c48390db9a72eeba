package sim

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// Shape is the configuration of a cluster.
type Shape struct {
	Mode   arbiter.Mode
	Nodes  int  // 1 to 5
	Spare  int  // hosts that are not members at first
	Voter  bool // a mesh witness votes and relays
	Bucket bool // a bucket is the third voter: see bucket.go
	Claims []ClaimShape
	Setting
	Other     []Setting // other settings that files may have
	Isolation arbiter.Isolation
	// ClearAfter is how long a fenced node stays out at least. It has to be shorter than Bound. Otherwise the preferred
	// node would return just when the checker looks for it.
	ClearAfter time.Duration
	Pause      time.Duration // see node.Config
	Together   bool          // the same
	Agents     bool          // the same
	// Names says that every other host's file has other names for the claims. Tokens then start again with each name,
	// and nobody has to take over a claim that another node holds under another name. Only a second holder is an error.
	Names bool
	// Renames says that reloads rename the sync groups, which have no guards then. Only OneHolder can be judged, as with Names.
	Renames bool
	// Regroups says that reloads add an instance to the sync groups, and remove it.
	Regroups bool
	// Database says that the first claim guards a database: see data.go. It needs the mode lease or quorum.
	Database bool
}

// Setting is the part of the configuration that may differ between the files of two hosts.
type Setting struct {
	Advert     time.Duration
	Timing     witness.Timing
	GuardLimit time.Duration // how long stopping a guard may take, including killing it
	Grace      time.Duration // how long an orderly stop may take while the permission lasts; 0: GuardLimit, which is then the only time
}

// String returns the setting in words.
func (s Setting) String() string {
	text := fmt.Sprintf("advert %v, timing %v, guards stop in %v", s.Advert, s.Timing, s.GuardLimit)
	if s.Grace > 0 {
		text += fmt.Sprintf(" or, with permission, in %v", s.Grace)
	}
	return text
}

// kill returns the kill_timeout of the guards; 0: they have one time only.
func (s Setting) kill() time.Duration {
	if s.Grace == 0 {
		return 0
	}
	return s.GuardLimit - guardKill
}

// ClaimShape is one claim of a Shape.
type ClaimShape struct {
	Name    string
	Group   bool // a sync group of two instances
	Always  bool // has a service that runs on every node
	Alone   bool // has no guarded service: such claims rest while nothing new is heard
	Reverse bool // the last node has the highest priority
}

// ShapeOf returns the cluster that belongs to a seed. It can have any mode and 2 to 5 nodes.
func ShapeOf(seed uint64) Shape {
	r := rand.New(rand.NewPCG(seed, 2))
	s := Plain(arbiter.ModeLease, 2)
	switch n := r.IntN(20); {
	case n < 7:
		s.Mode = arbiter.ModeQuorum
	case n == 7:
		s.Mode = arbiter.ModeVeto
	case n == 8:
		s.Mode = arbiter.ModeVRRP
	}
	s.Nodes = []int{2, 2, 2, 2, 2, 3, 3, 3, 4, 5}[r.IntN(10)]
	s.Voter = r.IntN(4) > 0 || s.Mode == arbiter.ModeQuorum && s.Nodes == 2
	switch r.IntN(10) {
	case 0, 1:
		s.Advert = 100 * time.Millisecond
		s.Timing = witness.Fast()
	case 2:
		s.Timing = witness.WAN()
	}
	if s.Mode == arbiter.ModeVeto || s.Mode == arbiter.ModeVRRP {
		s.Voter = s.Mode == arbiter.ModeVeto && r.IntN(2) == 0
		s.Nodes = 2
		s.Isolation = arbiter.Isolation(r.IntN(2))
	}
	if r.IntN(3) == 0 {
		s.Claims = append(s.Claims, ClaimShape{Name: "VI_2", Reverse: true})
	}
	if r.IntN(2) == 0 {
		s.Other = append(s.Other, s.another(r))
	}
	if s.permits() && s.Nodes < 5 && r.IntN(2) == 0 {
		s.Spare = 1 + r.IntN(2)
	}
	s.Claims[0].Group = r.IntN(5) == 0
	s.Claims[0].Always = r.IntN(8) == 0
	s.Pause = []time.Duration{0, 500 * time.Microsecond, 20 * time.Millisecond, 100 * time.Millisecond}[r.IntN(4)] // as if there were up to 200 times as many claims
	for i := range s.Claims {
		s.Claims[i].Alone = !s.Claims[i].Always && r.IntN(3) == 0
	}
	s.Together = r.IntN(4) > 0
	graces := []time.Duration{0, 8 * time.Second, 20 * time.Second}
	s.Grace, s.Agents = graces[r.IntN(len(graces))], r.IntN(4) == 0
	for i := range s.Other {
		s.Other[i].Grace = []time.Duration{s.Grace, graces[r.IntN(len(graces))]}[r.IntN(2)]
	}
	return s
}

// another returns the settings after a rolling change. Each time may change alone, or all of them.
func (s Shape) another(r *rand.Rand) Setting {
	o := s.Setting
	if r.IntN(3) > 0 {
		o.Advert = []time.Duration{100 * time.Millisecond, time.Second, 3 * time.Second}[r.IntN(3)]
	}
	switch r.IntN(4) {
	case 0:
		o.Timing = witness.Fast()
	case 1:
		o.Timing = witness.WAN()
	case 2: // the timing stays, although it no longer fits the interval
	default:
		o.Timing = witness.Auto(o.Advert, downAdverts)
	}
	if r.IntN(2) == 0 {
		o.GuardLimit = []time.Duration{time.Second, 5 * time.Second}[r.IntN(2)]
	}
	return o
}

// Plain returns a cluster with one claim, a witness, and one advert per second.
func Plain(mode arbiter.Mode, nodes int) Shape {
	return Shape{
		Mode: mode, Nodes: nodes, Voter: true, Claims: []ClaimShape{{Name: "VI_1"}},
		Setting:   Setting{Advert: time.Second, Timing: witness.Auto(time.Second, downAdverts), GuardLimit: 2 * time.Second},
		Isolation: arbiter.IsolationClaim, ClearAfter: 5 * time.Second,
	}
}

const downAdverts = 3

// String describes the shape in one line.
func (s Shape) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v, %d nodes, %v", s.Mode, s.Nodes, s.Setting)
	if s.Voter {
		b.WriteString(", mesh witness")
	}
	if s.Bucket {
		b.WriteString(", bucket")
	}
	if s.Database {
		b.WriteString(", database")
	}
	if s.Spare > 0 {
		fmt.Fprintf(&b, ", %d spare", s.Spare)
	}
	for _, c := range s.Claims {
		b.WriteString(", " + c.Name)
		if c.Group {
			b.WriteString(" (group)")
		}
		if c.Reverse {
			b.WriteString(" (priorities reversed)")
		}
		if c.Always {
			b.WriteString(" (and a service on all nodes)")
		}
		if c.Alone {
			b.WriteString(" (without a service)")
		}
	}
	for _, o := range s.Other {
		fmt.Fprintf(&b, "; or %v", o)
	}
	return b.String()
}

// most returns the longest of each time that any file may have, least the shortest.
func (s Shape) most() Setting {
	return s.fold(func(a, b time.Duration) time.Duration { return max(a, b) })
}

func (s Shape) least() Setting {
	return s.fold(func(a, b time.Duration) time.Duration { return min(a, b) })
}

func (s Shape) fold(pick func(a, b time.Duration) time.Duration) Setting {
	f := s.Setting
	for _, o := range s.Other {
		f.Advert, f.GuardLimit = pick(f.Advert, o.Advert), pick(f.GuardLimit, o.GuardLimit)
		f.Grace = pick(f.Grace, o.Grace)
		f.Timing.Renew, f.Timing.Hold = pick(f.Timing.Renew, o.Timing.Renew), pick(f.Timing.Hold, o.Timing.Hold)
		f.Timing.Wait, f.Timing.Late = pick(f.Timing.Wait, o.Timing.Wait), pick(f.Timing.Late, o.Timing.Late)
	}
	return f
}

// exposure is how long a host that was paused by its hypervisor can rely on clocks that stood still: until its
// permission ends. No renewal extends the permission once another node has the claim.
func (s Shape) exposure() time.Duration {
	t := s.most().Timing.Slowest()
	return (t.Hold + t.Late) * 101 / 100
}

// otherName is the suffix of a claim's name in files that name it differently.
const otherName = "-too"

// claimName returns the claim's name in the host's file.
func (h *Host) claimName(claim int) string {
	name := h.world.Shape.Claims[claim].Name
	if h.world.Shape.Names && h.number%2 == 1 || h.renamed {
		name += otherName
	}
	return name
}

// claim returns the number of the claim with this name.
func (s Shape) claim(name string) int {
	name = strings.TrimSuffix(name, otherName)
	return slices.IndexFunc(s.Claims, func(c ClaimShape) bool { return c.Name == name })
}

// priority returns the claim's priority on the node with this number.
func (s Shape) priority(claim, number int) uint8 {
	if s.Claims[claim].Reverse {
		number = s.Nodes + s.Spare - 1 - number
	}
	return uint8(150 - 10*number)
}

// addresses returns the claim's addresses, one for each of its instances.
func (s Shape) addresses(claim int) []netip.Addr {
	all := []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(100 + 2*claim)})}
	if s.Claims[claim].Group {
		all = append(all, netip.AddrFrom4([4]byte{10, 0, 0, byte(101 + 2*claim)}))
	}
	return all
}

// The names of what a node tracks.
const (
	linkName   = "eth0"
	scriptName = "check"
)

// claimConfig returns the configuration of a claim on a host. The revision stands for anything that a reload can
// change.
func (s Shape) claimConfig(claim int, h *Host) node.ClaimConfig {
	c := s.Claims[claim]
	cfg := node.ClaimConfig{
		Name: h.claimName(claim), Group: c.Group, Guarded: !c.Alone, GuardedAlways: c.Always, GuardLimit: h.file.GuardLimit, GuardTries: 3,
		Version: fmt.Sprint(h.revision[claim]),
	}
	if s.hasData(claim) {
		cfg.Guarded, cfg.GuardedAlways = true, true
		cfg.Stateful = node.Stateful{Early: true, Roles: true, Guard: "db", StayOut: true, Rejoin: true}
	}
	if cfg.Guarded {
		cfg.GuardKill = h.file.kill()
	}
	for i, vip := range s.addresses(claim) {
		if i > 0 && h.slim {
			break
		}
		name := c.Name
		if c.Group {
			name = fmt.Sprintf("%s.%d", c.Name, i+1)
		}
		cfg.Instances = append(cfg.Instances, node.InstanceConfig{
			Address: h.addr, Mute: h.mute(),
			Tracks: []node.Track{{Tracker: node.Tracker{Kind: node.Interface, Name: linkName}}, {Tracker: node.Tracker{Name: scriptName}}},
			VRRP: vrrp.Config{
				Name: name, VRID: vrrp.VRID(51 + 2*claim + i), Version: vrrp.V3, Priority: s.priority(claim, h.number),
				AdvertInterval: h.file.Advert, Preempt: true, Source: h.addr,
				Addresses:   []netip.Addr{vip},
				DownAdverts: downAdverts, GARP: vrrp.GARP{Delay: 5 * time.Second, Repeat: 5},
			},
		})
	}
	return cfg
}
