package executor_test

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/holding"
)

// openedGate notes which addresses are taken out of the gate.
type openedGate struct {
	executor.Gate
	opened []netip.Addr
}

func (g *openedGate) Unguard(addrs []netip.Addr) error {
	g.opened = append(g.opened, addrs...)
	return nil
}

// TestAddressOfAHeldClaimStaysInTheGate: claim A is held, and its VIP has just gone from the interface on which it was before a reload.
// The VIP is still on this host, unlike that of claim B, which is not held, and an address that no claim has.
func TestAddressOfAHeldClaimStaysInTheGate(t *testing.T) {
	h := newHost(conftest.Settings(t, "", "A", "B"))
	until := h.now.Add(3 * time.Second)
	h.do(node.ArmGate{Claim: "A", Until: until}, node.AddAddresses{Claim: "A", Until: until})
	var off []holding.Address
	for _, text := range []string{"10.0.0.101/32", "10.0.0.102/32", "10.0.0.103/32"} {
		off = append(off, holding.Address{Prefix: netip.MustParsePrefix(text), Interface: "eth1"})
	}

	var gate openedGate
	if err := executor.UnguardUnused(&gate, h.Claims, parts{h}, off); err != nil {
		t.Fatal(err)
	}
	if want := executor.Gated(off[1:]); !slices.Equal(gate.opened, want) {
		t.Errorf("%v were taken out of the gate, want %v", gate.opened, want)
	}
}
