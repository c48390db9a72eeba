package node

import (
	"slices"
	"testing"

	"github.com/solovip/solovip/health"
)

// The remedy for a fault depends on the kind of thing that has failed, not on its name.
func TestRemedyOfAFault(t *testing.T) {
	const log = "journalctl -u solovip --grep 'VI_1|track|BFD'"
	const addresses = "ip address show dev eth0; if that name is wrong, correct it, then: solovip reload"
	script, vlan := Tracker{Script, "chk_eth0"}, Tracker{Interface, "eth0.10"}
	for _, c := range []struct {
		name  string
		track Tracker
		event Event
		want  string
	}{
		{"a script named after the interface", script, Tracked{Tracker: script}, "journalctl -u solovip --grep chk_eth0"},
		{"another interface is gone", vlan, Link{Interface: "eth0.10", Gone: true}, log},
		{"another interface is down", vlan, Link{Interface: "eth0.10"}, "ip link set eth0.10 up; if it stays down, check the cable and the switch"},
		{"its interface is gone", Tracker{Interface, "eth0"}, Link{Interface: "eth0", Gone: true}, addresses},
		{"its interface has no address", script, Speaks{Instance: "VI_1", Why: "interface eth0 has no IPv4 address of its own"}, addresses},
		{"a firewall drops its adverts", script, Speaks{Instance: "VI_1", Why: "a firewall rule drops them", Blocked: true}, log},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := defaultConfig()
			in := &cfg.Claims[0].Instances[0]
			in.Interface, in.Tracks = "eth0", []Track{{Tracker: c.track}}
			n, err := New(cfg.Config, cfg.Restored)
			if err != nil {
				t.Fatal(err)
			}
			n.Step(testStart, Start{})
			n.Step(testStart, c.event)
			all := n.Snapshot(testStart).Problems
			if i := slices.IndexFunc(all, func(p health.Problem) bool { return p.Kind == health.Fault }); i < 0 || all[i].Next != c.want {
				t.Errorf("%#v, want a fault with the remedy %q", all, c.want)
			}
		})
	}
}
