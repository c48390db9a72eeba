package speaker

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/cable"
	"github.com/solovip/solovip/vrrp"
)

// TestKeysChangeOnOpenSockets: signed adverts cross a cable. Those with a key that the receiver lacks are not passed on until it has it.
func TestKeysChangeOnOpenSockets(t *testing.T) {
	nearEnd, farEnd := cable.Pair(t)
	near, far := begin(t, nearEnd), begin(t, farEnd)
	signing := func(active uint8, numbers ...uint8) *vrrp.Signing {
		s := &vrrp.Signing{Keys: map[uint8]vrrp.Key{}, Active: active, Window: time.Hour}
		for _, n := range append(numbers, active) {
			s.Keys[n] = vrrp.Key(strings.Repeat(string(rune('a'+n)), vrrp.ShortestKey))
		}
		return s
	}
	near.Signer.Use(signing(1))
	far.Signer.Use(signing(2, 1))
	want := []vrrp.Trouble{{Source: netip.MustParseAddr("10.9.0.2"), Flaw: vrrp.FlawUnknownKey, Key: 2}}
	await.That(t, "the missing key is named", func() bool {
		_ = far.Send(vrrp.Packet{Version: vrrp.V3, VRID: 51, Priority: 100, AdvertInterval: time.Second}) // sending may not be possible yet
		return slices.Equal(await.Seen(t, near.Signer.Troubles(time.Hour)), want)
	})
	if n := near.from("10.9.0.2"); n > 0 {
		t.Errorf("%d adverts were passed on", n)
	}
	near.Signer.Use(signing(1, 2))
	talk(t, near, far, "10.9.0.1", "10.9.0.2")
	if got := near.Signer.Troubles(time.Hour); got != nil {
		t.Errorf("with the key: %+v", got)
	}
}
