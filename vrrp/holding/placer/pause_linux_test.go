package placer

import (
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/vip"
)

// entry returns the first address of the claim as the kernel has it.
func (h *host) entry() holding.Entry {
	h.t.Helper()
	there, err := h.kernel.Entries("veth0")
	must(h.t, err)
	for _, e := range there {
		if e.Prefix == h.want[0].Prefix {
			return e
		}
	}
	h.t.Fatalf("veth0 has only %v", there)
	return holding.Entry{}
}

func TestExtensionsPauseAfterANewAddress(t *testing.T) {
	other := holding.Address{Prefix: netip.MustParsePrefix("10.9.0.101/24"), Interface: "veth0"}
	for name, add := range map[string]func(pl *Placer) error{
		"of another claim": func(pl *Placer) error { return pl.Hold("VI_2", []holding.Address{other}, fiveSeconds) },
		"of the host": func(pl *Placer) error {
			_, err := pl.Changed(vip.AddressEvent{Interface: "lo", Prefix: other.Prefix, Added: true})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, false, "10.9.0.100/24")
			now := time.Now()
			kernel := &noting{Kernel: h.kernel}
			h.placer.Kernel = kernel
			h.placer.PauseClock = func() time.Time { return now }
			extend := func(after time.Duration, requests int, lifetime time.Duration) {
				t.Helper()
				now = now.Add(after)
				kernel.given = nil
				h.placer.Extend([]Extension{{"VI_1", h.want, fiveSeconds()}})
				h.hold()
				left := h.entry().Lifetime
				if len(kernel.given) != requests || left > lifetime || left < lifetime-2*time.Second {
					t.Errorf("%d requests and a lifetime of %v, want %d and %v", len(kernel.given), left, requests, lifetime)
				}
			}
			extend(0, 1, 10*time.Second)
			extend(4*time.Second, 0, 10*time.Second)
			extend(time.Second, 2, 5*time.Second)
			must(t, add(h.placer))
			extend(time.Second, 1, 9*time.Second)
			extend(4*time.Second, 2, 5*time.Second)
		})
	}
}
