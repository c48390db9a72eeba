package config

import (
	"fmt"
	"strings"
	"testing"
)

// TestTrackersAreDefinedAbove: keepalived 2.2.7 tracks only what is defined above the block that names it. A failure that
// never counted there must not put a node into FAULT here. The remedy says how to make it count.
func TestTrackersAreDefinedAbove(t *testing.T) {
	t.Parallel()
	const script = "vrrp_script c {\nscript /bin/true\n}\n"
	instance := func(tracks string) string {
		return "vrrp_instance V {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.3\n}\n" + tracks + "}\n"
	}
	group := func(tracks string) string { return "vrrp_sync_group G {\ngroup {\nV\n}\n" + tracks + "}\n" }
	const track = "track_script {\nc\n}\n"
	for text, want := range map[string]int{
		script + instance(track):                                1,
		instance(track) + script:                                0,
		"include y.conf\n" + instance("track_script {\ny\n}\n"): 1,
		instance("track_script {\ny\n}\n") + "include y.conf\n": 0,
		instance("") + script + group(track):                    1,
		instance("") + group(track) + script:                    0,
	} {
		cfg, _, out := check(t, text)
		if got := len(cfg.Instances[0].TrackScripts); got != want {
			t.Errorf("%s\n%d tracked scripts, want %d", text, got, want)
		}
		if told := strings.Contains(out, "is defined below the block that tracks it, at "); told != (want == 0) {
			t.Errorf("%s\nfindings: %s", text, out)
		}
	}
}

// TestBlocksWithoutBraces: keepalived reads a block whose { is missing if its } is there.
func TestBlocksWithoutBraces(t *testing.T) {
	t.Parallel()
	const rest = "authentication {\nauth_type PASS\nauth_pass 1111\n}\nvirtual_ipaddress {\n10.0.0.3\n}\n}\nvrrp_instance W {\ninterface eth0\nvirtual_router_id 6\nvirtual_ipaddress {\n10.0.0.4\n}\n}\n"
	const whole = "vrrp_instance V {\ninterface eth0\nvirtual_router_id 5\n" + rest
	for _, block := range []string{"authentication", "virtual_ipaddress"} {
		cfg, report, out := check(t, strings.Replace(whole, block+" {", block, 1))
		if report.HasErrors() || !strings.Contains(out, fmt.Sprintf("{ is missing after %q", block)) {
			t.Errorf("%s: %s", block, out)
		}
		if len(cfg.Instances) != 2 || len(cfg.Instances[0].Addresses) != 1 || cfg.Instances[0].AuthPass != "1111" || len(cfg.Instances[1].Addresses) != 1 {
			t.Errorf("%s: read %+v", block, cfg.Instances)
		}
	}
	if _, report, out := check(t, strings.Replace(whole, "10.0.0.4\n}\n", "10.0.0.4\n}\ntrack_interface eth1\n", 1)); report.HasErrors() {
		t.Errorf("track_interface, the last line of all: %s", out)
	}
	if _, report, out := check(t, strings.Replace(whole, "10.0.0.3\n}\n", "10.0.0.3\n}\ntrack_interface eth1\n", 1)); !report.HasErrors() {
		t.Errorf("track_interface, with an instance behind it: %s", out)
	}
	if _, report, out := check(t, "global_defs {\nnotification_email root@localhost\nrouter_id a\n}\n"+whole); report.HasErrors() {
		t.Errorf("notification_email: %s", out)
	}
}
