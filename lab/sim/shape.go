package sim

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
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
	Pause      time.Duration // see node.Config; 0: the daemon's own. A longer one stands for more claims
	Agents     bool          // the files name a fence agent
	// Steady says that no timer is late and no swap is held up, unless a fault says so. Only then the timing reaches its fastest.
	Steady bool
	// Names says that every other host's file has other names for the claims. Tokens then start again with each name,
	// and nobody has to take over a claim that another node holds under another name. Only a second holder is an error.
	Names bool
	// Renames says that reloads rename the sync groups, which have no guards then. Only OneHolder can be judged, as with Names.
	Renames bool
	// Regroups says that reloads add an instance to the sync groups, and remove it.
	Regroups bool
	// Database says that the first claim guards a database: see data.go. It needs the mode lease or quorum.
	Database bool
	// Patches says that most faults are clean stops: see patchday.go.
	Patches bool
	// Added says that the mesh is on a management network, and has added paths: see paths.go.
	Added bool
	// Parting is the vote that a node leaves at a clean stop. No file can change its time, but stories have to outlast it.
	Parting arbiter.PartingVote
}

// Setting is the part of the configuration that may differ between the files of two hosts.
type Setting struct {
	Advert time.Duration
	// Timing is what the witness block says. If it is zero or has a Follow, the block says nothing, and the default counts. Other modes than
	// lease have only the default. A World replaces it by what the loader makes of the file.
	Timing     witness.Timing
	GuardLimit time.Duration // how long stopping a guard may take, including killing it
	Grace      time.Duration // how long an orderly stop may take while the permission lasts; 0: GuardLimit, which is then the only time
}

// String returns the setting in words.
func (s Setting) String() string {
	text := fmt.Sprintf("advert %v, timing %v, guards stop in %v", s.Advert, s.Timing, s.GuardLimit)
	if s.Timing.Follow != 0 {
		text = strings.Replace(text, "timing", "timing auto", 1)
	}
	if s.Grace > 0 {
		text += fmt.Sprintf(" or, with permission, in %v", s.Grace)
	}
	return text
}

// ClaimShape is one claim of a Shape.
type ClaimShape struct {
	Name    string
	Group   bool // a sync group of two instances
	Always  bool // has a service that runs on every node
	Alone   bool // has no guarded service: such claims rest while nothing new is heard
	Reverse bool // the last node has the highest priority
	Equal   bool // all nodes have the same priority, as in the file that init writes
	Weight  int  // of the tracked script; 0: its failure is a fault
}

// ShapeOf returns the cluster that belongs to a seed. It can have any mode and 2 to 5 nodes.
func ShapeOf(seed uint64) Shape {
	r := rand.New(rand.NewPCG(seed, 2))
	s := Plain(arbiter.ModeLease, 2)
	switch n := r.IntN(40); {
	case n < 11:
		s.Mode = arbiter.ModeQuorum
	case n < 13:
		s.Mode = arbiter.ModeVeto
	case n == 13:
		s.Mode = arbiter.ModeVRRP
	}
	s.Nodes = []int{2, 2, 2, 2, 2, 3, 3, 3, 4, 5}[r.IntN(10)]
	s.Voter = r.IntN(4) > 0 || s.Mode == arbiter.ModeQuorum && s.Nodes == 2
	switch n := r.IntN(100); {
	case n == 0: // seldom, as such a story costs ten others
		s.Advert = 20 * time.Millisecond
	case n < 18:
		s.Advert = 100 * time.Millisecond
	}
	s.Steady = r.IntN(4) == 0 || s.Advert < time.Second && r.IntN(2) == 0
	if r.IntN(8) == 0 {
		s.Timing = []witness.Timing{witness.Fast(), witness.WAN()}[r.IntN(2)]
	}
	if !s.permits() {
		s.Nodes, s.Voter = 2, false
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
	s.Pause = []time.Duration{0, 0, 20 * time.Millisecond, 100 * time.Millisecond}[r.IntN(4)] // as if there were up to 200 times as many claims
	for i := range s.Claims {
		s.Claims[i].Alone = !s.Claims[i].Always && r.IntN(3) == 0
	}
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
	switch r.IntN(6) {
	case 0:
		o.Timing = witness.Fast()
	case 1:
		o.Timing = witness.WAN()
	case 2: // three times
		o.Timing = witness.Auto(o.Advert, downAdverts)
	default: // the line stays as it is, or is still missing
	}
	if r.IntN(2) == 0 {
		o.GuardLimit = []time.Duration{1200 * time.Millisecond, 5 * time.Second}[r.IntN(2)]
	}
	return o
}

// Plain returns a cluster with one claim, a witness, one advert per second, and the default timing.
func Plain(mode arbiter.Mode, nodes int) Shape {
	auto := witness.Auto(time.Second, downAdverts)
	auto.Follow = auto.Wait
	return Shape{
		Mode: mode, Nodes: nodes, Voter: true, Claims: []ClaimShape{{Name: "VI_1"}},
		Setting:   Setting{Advert: time.Second, Timing: auto, GuardLimit: 2 * time.Second},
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
	if s.Steady {
		b.WriteString(", steady")
	}
	if s.Database {
		b.WriteString(", database")
	}
	if s.Added {
		b.WriteString(", two networks")
	}
	if s.Parting.For > 0 {
		fmt.Fprintf(&b, ", parting votes for %v (always: %t)", s.Parting.For, s.Parting.Always)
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

// instanceName returns the name of one of the claim's instances in the host's file.
func (h *Host) instanceName(claim, number int) string {
	if c := h.world.Shape.Claims[claim]; c.Group {
		return fmt.Sprintf("%s.%d", c.Name, number+1)
	}
	return h.claimName(claim)
}

// vrid returns the virtual router ID of one of the claim's instances.
func vrid(claim, number int) vrrp.VRID { return vrrp.VRID(51 + 2*claim + number) }

// claim returns the number of the claim with this name.
func (s Shape) claim(name string) int {
	name = strings.TrimSuffix(name, otherName)
	return slices.IndexFunc(s.Claims, func(c ClaimShape) bool { return c.Name == name })
}

// priority returns the claim's priority on the node with this number.
func (s Shape) priority(claim, number int) uint8 {
	if s.Claims[claim].Equal {
		return 100
	}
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
