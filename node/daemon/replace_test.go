package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// settingsOf returns the settings of a configuration with these instances in plain VRRP, and more text.
func settingsOf(t *testing.T, more string, instances ...string) *settings.Settings {
	t.Helper()
	file := filepath.Join(t.TempDir(), "x.conf")
	text := more
	for i, name := range instances {
		text += fmt.Sprintf("vrrp_instance %s {\n interface eth0\n virtual_router_id %d\n virtual_ipaddress {\n 10.0.0.%[2]d\n }\n}\n", name, 101+i)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, report := config.Load(file, config.Options{})
	if report.HasErrors() {
		t.Fatal(report.Errors())
	}
	s, err := settings.New(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestClaimWaitsForItsThings moves instances and a guarded service to other claims by reloads. A claim begins only when those
// have ended that use the same things. Otherwise the end of one closes the sockets, or stops the service, of the other. A claim that
// only gains a guard goes on without it meanwhile. A + marks the claim that has the guard.
func TestClaimWaitsForItsThings(t *testing.T) {
	const group = "vrrp_sync_group G {\n group {\n VI_1\n VI_2\n }\n}\n"
	guard := func(claim string) string { return "guard web {\n protects " + claim + "\n systemd nginx.service\n}\n" }
	ready := node.Tracked{Tracker: node.Tracker{Kind: node.Script, Name: "ready"}, Value: 1}
	d := &daemon{values: map[node.Tracker]int{}, retired: map[string]retired{}, guards: map[string]*guardSet{}, settings: settingsOf(t, guard("VI_3"), "VI_1", "VI_2", "VI_3", "VI_4")}
	for _, name := range []string{"VI_1", "VI_2", "VI_3", "VI_4"} {
		d.guards[name] = &guardSet{}
	}
	d.keepValue(ready)
	for _, step := range []struct {
		what, ended string
		next        *settings.Settings
		want        string
		waits       bool
	}{
		{what: "a new group", next: settingsOf(t, group+guard("VI_3"), "VI_1", "VI_2", "VI_3", "VI_4"), want: "VI_3+ VI_4", waits: true},
		{what: "one member has ended", ended: "VI_1", want: "VI_3+ VI_4", waits: true},
		{what: "so has the other", ended: "VI_2", want: "G VI_3+ VI_4"},
		{what: "the service moves", next: settingsOf(t, group+guard("VI_4"), "VI_1", "VI_2", "VI_3", "VI_4"), want: "G VI_3 VI_4", waits: true},
		{what: "and moves back", next: settingsOf(t, group+guard("VI_3"), "VI_1", "VI_2", "VI_3", "VI_4"), want: "G VI_3+ VI_4"},
	} {
		if step.next != nil {
			d.retire(step.next)
			d.settings = step.next
		}
		delete(d.retired, step.ended)
		delete(d.guards, step.ended)
		var got []string
		events := d.reconfigureAgain()
		if len(events) != 2 || events[0] != ready {
			t.Fatalf("%s: the node does not hear again what the tracker has said, but %v", step.what, events)
		}
		for _, c := range d.complete(events[1]).(node.Reconfigure).Claims {
			got = append(got, c.Name+strings.Repeat("+", len(c.Guards)))
		}
		slices.Sort(got)
		if names := strings.Join(got, " "); names != step.want {
			t.Errorf("%s: the node has %s, want %s", step.what, names, step.want)
		}
		if step.waits != d.reloads.waiting {
			t.Errorf("%s: waiting is %t", step.what, d.reloads.waiting)
		}
	}
}

// TestGroupWaitsForItsNewMember moves an instance into a running group. The group goes on with its old addresses until the node gets
// the new ones: only the node knows which of them another host has.
func TestGroupWaitsForItsNewMember(t *testing.T) {
	of := func(members string) *settings.Settings {
		return settingsOf(t, "vrrp_sync_group G {\n group {\n"+members+"\n }\n}\n", "VI_1", "VI_2")
	}
	d := &daemon{retired: map[string]retired{}, guards: map[string]*guardSet{"G": {}, "VI_2": {}}, settings: of("VI_1")}
	next := of("VI_1\nVI_2")
	d.retire(next)
	d.settings = next
	has := func(when string, want int) {
		t.Helper()
		if got := len(d.claim("G").Addresses); got != want {
			t.Errorf("%s the group has %d addresses, want %d", when, got, want)
		}
	}
	if claims := d.reconfigure().Claims; len(claims) != 1 || len(claims[0].Instances) != 1 || !d.reloads.waiting {
		t.Errorf("while VI_2 is released the node gets %+v, want the old group", claims)
	}
	has("while VI_2 is released", 1)
	delete(d.retired, "VI_2")
	d.reconfigureAgain()
	has("before the node knows of the change", 1)
	if !d.resume(next) || len(d.reconfigure().Claims[0].Instances) != 2 || d.reloads.waiting {
		t.Error("the group does not get its new member")
	}
	has("afterwards", 2)
}
