package split

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/internal/text/quote"
)

// Traffic is a kind of traffic that a Cut drops.
type Traffic string

// The kinds of traffic.
const (
	VRRP    Traffic = "vrrp"    // adverts: IP protocol 112
	Mesh    Traffic = "mesh"    // the mesh port, UDP and TCP
	Witness Traffic = "witness" // the witness's ports, TCP
	IP      Traffic = "ip"      // all IP except SSH and neighbour discovery
	ARP     Traffic = "arp"     // ARP and, for IPv6, neighbour discovery
	All     Traffic = "all"     // IP and ARP
)

func traffics() []Traffic { return []Traffic{VRRP, Mesh, Witness, IP, ARP, All} }

// Way is the direction that a Cut drops, seen from this host.
type Way string

// The directions.
const (
	Both Way = "both"
	In   Way = "in"
	Out  Way = "out"
)

func ways() []Way { return []Way{Both, In, Out} }

// LongAfter is the length from which a cut needs an explicit confirmation, because it is more than a test. Longest is
// the longest possible cut.
const (
	LongAfter = 10 * time.Minute
	Longest   = 24 * time.Hour
)

// Cut says what this host drops, from or to which peers, and for how long.
type Cut struct {
	Block []Traffic
	Way   Way
	Peers []netip.Addr  // without a zone; none may be an address of this host
	For   time.Duration // at most Longest

	MeshPort     uint16
	WitnessPorts []uint16
	SSH          []uint16 // TCP ports that are never dropped, see FindSSH
	Links        []string // the interfaces to the peers that are reached without a router, see LinksTo; for ARP

	// MACs are those of the peers, see MACOf. Only they tell that a packet with a VIP, or a probe without a source, is a peer's.
	// None may be a router's, which would cut off all hosts behind it: see RouterMACs.
	MACs        []net.HardwareAddr
	Groups      []netip.Addr // where adverts go, besides the two multicast groups of VRRP
	KeepAdverts bool         // multicast adverts still go out, because no peer listens to them
}

// Validate reports the first mistake in a cut, with the remedy.
func (c Cut) Validate() error {
	if len(c.Block) == 0 || len(c.Peers) == 0 {
		return errors.New("specify which traffic to drop, and the peer to cut off")
	}
	for _, t := range c.Block {
		if !slices.Contains(traffics(), t) {
			return fmt.Errorf("unknown kind of traffic %q; use one of: %s", t, list(traffics()))
		}
	}
	if !slices.Contains(ways(), c.Way) {
		return fmt.Errorf("unknown direction %q; use one of: %s", c.Way, list(ways()))
	}
	if c.For < time.Millisecond || c.For > Longest {
		return fmt.Errorf("traffic can be dropped for between 1 ms and %v, but %v was requested", quote.Duration(Longest), c.For)
	}
	for _, p := range c.Peers {
		if !p.IsGlobalUnicast() && !p.IsLinkLocalUnicast() || p.Zone() != "" || p.Is4In6() {
			return fmt.Errorf("%s cannot be a peer: specify the unicast address of another host", p)
		}
	}
	for _, mac := range c.MACs {
		if len(mac) != macLength {
			return fmt.Errorf("%q is not an Ethernet address", mac)
		}
	}
	if c.drops(ARP) && len(c.Links) == 0 {
		return errors.New("ARP cannot be dropped, because all peers are behind a router: in --block, omit arp, " +
			"and use ip instead of all")
	}
	return nil
}

// drops reports whether the cut drops a kind of traffic. All includes IP and ARP.
func (c Cut) drops(t Traffic) bool {
	return slices.Contains(c.Block, t) || (t == IP || t == ARP) && slices.Contains(c.Block, All)
}

func list[T ~string](words []T) string {
	all := make([]string, len(words))
	for i, w := range words {
		all[i] = string(w)
	}
	return strings.Join(all, ", ")
}

// String describes the cut.
func (c Cut) String() string {
	way := map[Way]string{Both: "from and to", In: "from", Out: "to"}[c.Way]
	peers := make([]string, len(c.Peers))
	for i, p := range c.Peers {
		peers[i] = p.String()
	}
	for _, mac := range c.MACs {
		peers = append(peers, mac.String())
	}
	kinds := list(c.Block)
	if last := len(c.Block) - 1; last > 0 {
		kinds = list(c.Block[:last]) + " and " + string(c.Block[last])
	}
	return fmt.Sprintf("this host drops %s traffic %s %s for %v", kinds, way, strings.Join(peers, ", "), quote.Duration(c.For))
}
