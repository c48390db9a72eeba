package netns_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/lab/scenario"
)

// The lab has to see two holders if there are two. Otherwise its zero would mean nothing.
func TestKeepalivedSplitsWhenVRRPIsBlocked(t *testing.T) {
	needKeepalived(t)
	t.Parallel()
	f := play(t, shipped(t, "vrrp-blocked"), scenario.Keepalived, "").Figures
	// The other node waits for 3.6 s of the 8 s, and lets go within one advert interval after the end.
	for name, two := range map[string]time.Duration{
		"answering": f.TwoAnswering, "addressed": f.TwoAddressed, "serving": f.TwoServing,
	} {
		if two < 3*time.Second || two > 7*time.Second+slack {
			t.Errorf("two %s for %v, want about 5 s", name, two)
		}
	}
}

func TestKeepalivedTakesOverAfterPowerOff(t *testing.T) {
	needKeepalived(t)
	t.Parallel()
	f := play(t, shipped(t, "power-off"), scenario.Keepalived, "").Figures
	if len(f.Takeovers) != 1 {
		t.Fatalf("%d take-overs", len(f.Takeovers))
	}
	// 3.61 s after the last advert (RFC 9568, section 6.1), which was sent up to 1 s before the fault.
	took := f.Takeovers[0]
	if took.To != "n2" || took.ARP < 2600*time.Millisecond || took.ARP > 3900*time.Millisecond+slack {
		t.Errorf("%s answered after %v", took.To, took.ARP)
	}
	if took.Service < took.ARP || took.Service > took.ARP+slack {
		t.Errorf("service after %v, ARP after %v", took.Service, took.ARP)
	}
}

// Anybody who can send a packet can take the VIP away from keepalived. Then nobody answers for it, but not for longer
// than the forged adverts last.
func TestKeepalivedObeysAForgedAdvert(t *testing.T) {
	needKeepalived(t)
	t.Parallel()
	f := play(t, shipped(t, "forged-advert"), scenario.Keepalived, "").Figures
	// 8 s of adverts, plus n1's own master-down interval of 3.41 s.
	if f.Nobody < 7*time.Second || f.Nobody > 13*time.Second+slack {
		t.Errorf("nobody answered for %v", f.Nobody)
	}
}

// If keepalived's daemon is killed or frozen, nobody removes the address. The lab has to notice that.
func TestKeepalivedSplitsWhenItsDaemonCannotAct(t *testing.T) {
	needKeepalived(t)
	t.Parallel()
	for _, name := range []string{"killed", "freeze"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := play(t, shipped(t, name), scenario.Keepalived, "").Figures
			if f.TwoAnswering < 4*time.Second {
				t.Errorf("two answered for %v only", f.TwoAnswering)
			}
		})
	}
}

// keepalived also runs in the lab's other set-ups, and has to show its known behaviour there.
func TestKeepalivedInOtherPlaces(t *testing.T) {
	needKeepalived(t)
	t.Parallel()
	for _, name := range []string{"default-firewall", "dual-master-blocked", "sync-group", "three-nodes", "vmac-many"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(t, shipped(t, name), scenario.Keepalived, "")
		})
	}
}
