package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/tracking"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/vrrp"
)

// TestEffectivePriority checks the weights of trackers, as keepalived calculates them.
func TestEffectivePriority(t *testing.T) {
	script := func(weight int, reverse bool) Track {
		return Track{Tracker: Tracker{Script, "check"}, Weight: weight, Reverse: reverse}
	}
	link := func(weight int) Track {
		return Track{Tracker: Tracker{Interface, "eth0"}, Weight: weight, Reverse: false}
	}
	for _, c := range []struct {
		name     string
		base     uint8
		scripts  []Track
		links    []Track
		up       bool // the script, and the link
		priority uint8
		fault    string
	}{
		{name: "nothing tracked", base: 100, priority: 100},
		{name: "weight 0, up", base: 100, scripts: []Track{script(0, false)}, up: true, priority: 100},
		{name: "weight 0, down", base: 100, scripts: []Track{script(0, false)}, priority: 100, fault: "script check is down"},
		{name: "positive weight, up", base: 100, scripts: []Track{script(20, false)}, up: true, priority: 120},
		{name: "positive weight, down", base: 100, scripts: []Track{script(20, false)}, priority: 100},
		{name: "negative weight, up", base: 100, scripts: []Track{script(-20, false)}, up: true, priority: 100},
		{name: "negative weight, down", base: 100, scripts: []Track{script(-20, false)}, priority: 80},
		{name: "reversed positive weight, up", base: 100, scripts: []Track{script(20, true)}, up: true, priority: 80},
		{name: "reversed positive weight, down", base: 100, scripts: []Track{script(20, true)}, priority: 100},
		{name: "reversed negative weight, up", base: 100, scripts: []Track{script(-20, true)}, up: true, priority: 100},
		{name: "reversed negative weight, down", base: 100, scripts: []Track{script(-20, true)}, priority: 120},
		{name: "reversed weight 0, up", base: 100, scripts: []Track{script(0, true)}, up: true, priority: 100, fault: "script check is up"},
		{name: "reversed weight 0, down", base: 100, scripts: []Track{script(0, true)}, priority: 100},
		{name: "interface, down", base: 100, links: []Track{link(0)}, priority: 100, fault: "interface eth0 is down"},
		{name: "interface with weight, down", base: 100, links: []Track{link(-30)}, priority: 70},
		{name: "sum of all", base: 100, scripts: []Track{script(20, false)}, links: []Track{link(7)}, up: true, priority: 127},
		{name: "the first fault is named", base: 100, scripts: []Track{script(0, false)}, links: []Track{link(0)}, priority: 100, fault: "interface eth0 is down"},
		{name: "a fault and a weight", base: 100, scripts: []Track{script(-20, false)}, links: []Track{link(0)}, priority: 80, fault: "interface eth0 is down"},
		{name: "never above 254", base: 250, scripts: []Track{script(20, false)}, up: true, priority: 254},
		{name: "never below 1", base: 10, scripts: []Track{script(-253, false)}, priority: 1},
		{name: "clamped after the sum, not between", base: 250, scripts: []Track{script(20, false)}, links: []Track{{Tracker: Tracker{Interface, "eth0"}, Weight: 100, Reverse: true}}, up: true, priority: 170},
		{name: "an address owner has no weights", base: 255, scripts: []Track{script(-253, false)}, priority: 255},
		{name: "an address owner can be at fault", base: 255, scripts: []Track{script(0, false)}, priority: 255, fault: "script check is down"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := tracking.Values{link(0).id(): Up(c.up), script(0, false).id(): Up(c.up)}
			priority, fault := effective(n, c.base, slices.Concat(c.links, c.scripts)...)
			if priority != c.priority || fault.Text != c.fault {
				t.Errorf("priority %d, fault %q; want %d, %q", priority, fault, c.priority, c.fault)
			}
		})
	}
}

// TestUnknownCountsAsDown checks trackers that have no value yet.
func TestUnknownCountsAsDown(t *testing.T) {
	_, fault := effective(tracking.Values{}, 100, Track{Tracker: Tracker{Interface, "eth9"}})
	if fault.Text != "interface eth9 does not exist, or that name is only an alternative name (altname)" {
		t.Errorf("an interface of which nothing is known has the fault %q", fault)
	}
}

// TestDeletedInterfaceIsNotDown: an operator cannot set an interface up that does not exist.
func TestDeletedInterfaceIsNotDown(t *testing.T) {
	cfg := defaultConfig()
	cfg.Claims[0].Instances[0].Tracks = []Track{{Tracker: Tracker{Interface, "eth1"}}}
	n, err := New(cfg.Config, cfg.Restored)
	if err != nil {
		t.Fatal(err)
	}
	for _, gone := range []bool{false, true, false} {
		n.Step(testStart, Link{Interface: "eth1", Gone: gone})
		if fault := n.instance("VI_1").fault; fault.Code == "" || (fault.Code != arbiter.ReasonLinkDown) != gone {
			t.Errorf("gone is %t, and the fault is %q", gone, fault)
		}
	}
}

// TestClaimPriority: a sync group has the priority of its lowest instance.
func TestClaimPriority(t *testing.T) {
	s := sceneClaim(t, "node group=G script=check:-40\nscript check up\nstart")
	if s.Priority != 150 {
		t.Errorf("priority %d, want 150", s.Priority)
	}
	weak := defaultConfig()
	weak.Claims[0].Instances = append(weak.Claims[0].Instances, testInstance("VI_2", 52))
	weak.Claims[0].Instances[1].VRRP.Priority = 90
	n, err := New(weak.Config, weak.Restored)
	if err != nil {
		t.Fatal(err)
	}
	if got := n.claims["VI_1"].priority(); got != 90 {
		t.Errorf("priority %d, want the lower one, 90", got)
	}
}

func TestNewRefuses(t *testing.T) {
	bad := defaultConfig()
	bad.Claims[0].Instances[0].VRRP.VRID = 0
	if _, err := New(bad.Config, bad.Restored); err == nil {
		t.Error("an instance without a VRID is accepted")
	}
	unsafe := defaultConfig()
	unsafe.Mode = 4
	unsafe.Timing.Hold = unsafe.Timing.Wait
	if _, err := New(unsafe.Config, unsafe.Restored); err == nil {
		t.Error("a lease with unsafe timing is accepted")
	}
}

func TestSame(t *testing.T) {
	a := defaultConfig().Claims[0]
	b := defaultConfig().Claims[0]
	if b.GuardTries = 9; !a.Same(b) {
		t.Error("another number of tries makes it another claim")
	}
	if b.Version = "2"; a.Same(b) {
		t.Error("another version does not make it another claim")
	}
}

// TestFileWeight checks what keepalived 2.2.7 makes of the number in a file, at priority 100.
func TestFileWeight(t *testing.T) {
	const fault = 0
	for _, c := range []struct {
		weight  int
		reverse bool
		want    map[int]uint8
	}{
		{1, false, map[int]uint8{5: 105, -5: 95, 0: 100, 200: 254, -253: 1, -254: fault, 400: 254}},
		{2, false, map[int]uint8{5: 110, -5: 90, -126: 1, -253: fault}},
		{254, false, map[int]uint8{5: 254, -5: fault}},
		{-1, false, map[int]uint8{5: 95, -5: 105, 253: 1, 254: fault}},
		{1, true, map[int]uint8{5: 95, -5: 105, 200: 1, 254: fault}},
		{0, false, map[int]uint8{5: fault, -5: fault, 0: 100}},
		{0, true, map[int]uint8{5: 100, -5: 100, 0: fault}},
	} {
		for number, want := range c.want {
			file := Tracker{File, "drain"}
			n := tracking.Values{file.id(): number}
			got, why := effective(n, 100, Track{Tracker: file, Weight: c.weight, Reverse: c.reverse})
			if why.Code != "" {
				got = fault
			}
			if got != want {
				t.Errorf("weight %d, reverse %t, %d: %d (%s), want %d", c.weight, c.reverse, number, got, why, want)
			}
		}
	}
}

// TestWeightsInWords: the status names each tracker that changes the priority, and one whose bonus is missing.
func TestWeightsInWords(t *testing.T) {
	for _, c := range []struct {
		track Track
		value int
		want  string
	}{
		{Track{Tracker: Tracker{Script, "check"}, Weight: -20, Reverse: false}, 0, "script check is down (-20)"},
		{Track{Tracker: Tracker{Script, "check"}, Weight: -20, Reverse: false}, 1, ""},
		{Track{Tracker: Tracker{Script, "check"}, Weight: 20, Reverse: false}, 1, "script check is up (+20)"},
		{Track{Tracker: Tracker{Script, "check"}, Weight: 20, Reverse: false}, 0, "script check is down (its weight of +20 is not added)"},
		{Track{Tracker: Tracker{Process, "nginx"}, Weight: 20, Reverse: true}, 1, "process nginx is up (-20)"},
		{Track{Tracker: Tracker{File, "load"}, Weight: -1, Reverse: false}, 7, "file load contains the value 7 (-7)"},
		{Track{Tracker: Tracker{Script, "check"}, Weight: 0, Reverse: false}, 0, ""}, // that is a fault
	} {
		lines := wording.Weights(tracking.Values{c.track.id(): c.value}, InstanceConfig{Tracks: []Track{c.track}}.trackers())
		if got := strings.Join(lines, "\n"); got != c.want {
			t.Errorf("%+v with %d: %q, want %q", c.track, c.value, got, c.want)
		}
	}
}

// effective returns the priority and the fault of an instance with these tracks.
func effective(values tracking.Values, configured uint8, tracks ...Track) (uint8, arbiter.Reason) {
	priority, fault := values.Effective(InstanceConfig{VRRP: vrrp.Config{Priority: configured}, Tracks: tracks}.trackers())
	return priority, wording.TrackerFault(fault, "")
}

// TestKindsKeepTheirNames: package tracking has to number the kinds as this one has released them.
func TestKindsKeepTheirNames(t *testing.T) {
	got := fmt.Sprint(Script, Interface, Process, File, Static, BFD, BFD+1)
	if want := "script interface process file track_group BFD session TrackerKind(6)"; got != want {
		t.Errorf("the kinds are %q, want %q", got, want)
	}
}
