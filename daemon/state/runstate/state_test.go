package runstate

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/conftest"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/holding"
	"github.com/solovip/solovip/vrrp/holding/vmac"
	"github.com/solovip/solovip/vrrp/vip"
)

// opened returns what the next run finds.
func opened(t *testing.T, dir string) *State {
	t.Helper()
	r, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestRunStateSaysWhatMayBeOn(t *testing.T) {
	dir := t.TempDir()
	one := Claim{
		Token: 7, Gated: true, Guards: []string{"web"},
		Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.0.0.100/24"), Interface: "eth0", Label: "eth0:1"}},
	}
	r := opened(t, dir)
	remembered := r.Remember(map[string]Claim{"VI_1": one, "VI_2": {Token: 3}})
	r.Forget("VI_2")
	for _, err := range []error{remembered, r.Tidy(), r.Settle("VI_1"), r.Settle("VI_2")} {
		if err != nil {
			t.Fatal(err)
		}
	}
	one.Settled = true
	want := map[string]Claim{"VI_1": one}
	if diff := cmp.Diff(want, opened(t, dir).Data.Claims, cmpopts.EquateComparable(netip.Prefix{}, netip.Addr{})); diff != "" {
		t.Errorf("the next run finds (-want +got):\n%s", diff)
	}
}

// What cannot be recorded must not take effect.
func TestRunStateThatCannotBeWritten(t *testing.T) {
	r := opened(t, t.TempDir())
	file := filepath.Join(filepath.Dir(r.path), "file") // a path below a regular file cannot exist
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.path = filepath.Join(file, "claims.json")
	if err := r.Remember(map[string]Claim{"VI_1": {}}); err == nil || len(r.Data.Claims) > 0 {
		t.Errorf("remembered all the same: %v, %v", err, r.Data.Claims)
	}
}

// Only one successor can adopt what was left in place.
func TestLeftInPlaceForOneSuccessor(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	if err := r.Remember(map[string]Claim{"VI_1": {Token: 7}}); err != nil {
		t.Fatal(err)
	}
	if err := r.Leave(time.Unix(0, 5), &settings.Settings{Node: node.Config{Mode: arbiter.ModeLease}}, map[string]node.Kept{"VI_1": {Token: 8}}, &Left{}); err != nil {
		t.Fatal(err)
	}
	next := opened(t, dir)
	left, err := next.Take()
	if err != nil || left == nil || left.Claims["VI_1"].Until != 5 || next.Data.Claims["VI_1"].Token != 8 {
		t.Errorf("the successor finds %+v, %+v, %v", left, next.Data, err)
	}
	after := opened(t, dir)
	if left, err := after.Take(); left != nil || err != nil || len(after.Data.Claims) != 1 {
		t.Errorf("the one after finds %+v, %+v, %v: want something to clean up, nothing to adopt", left, after.Data, err)
	}
}

// After a reboot nothing in the file exists any more.
func TestRunStateOfAnotherBoot(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	if err := r.Remember(map[string]Claim{"VI_1": {Token: 7}}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(r.path)
	if err != nil {
		t.Fatal(err)
	}
	other := strings.Replace(string(text), r.Data.Boot, "another", 1)
	if err := os.WriteFile(r.path, []byte(other), 0o600); err != nil {
		t.Fatal(err)
	}
	if found := opened(t, dir).Data.Claims; len(found) > 0 {
		t.Errorf("claims of another boot: %v", found)
	}
}

// A damaged run state means that everything may be on this host, not that nothing is.
func TestRunStateDamaged(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "claims.json")
	conftest.Damage(t, path, func(t *testing.T) {
		r := opened(t, dir)
		if r.Damage == nil || !strings.Contains(r.Damage.Error(), path+".damaged") {
			t.Errorf("its damage is %v", r.Damage)
		}
		if err := r.Remember(map[string]Claim{"VI_1": {Token: 7}}); err != nil {
			t.Fatal(err)
		}
		if next := opened(t, dir); next.Damage != nil || len(next.Data.Claims) != 1 {
			t.Errorf("the next run finds %v, %v", next.Data, next.Damage)
		}
	})
}

// Only claims that have changed are encoded again, so each of their fields has to count as a change.
func TestRunStateHasEachChange(t *testing.T) {
	const name = `V"1`
	dir := t.TempDir()
	r := opened(t, dir)
	changes := []func(*Claim){
		func(c *Claim) { c.Token++ },
		func(c *Claim) { c.Gated = true },
		func(c *Claim) { c.Addresses[0].Label = "eth0:1" },
		func(c *Claim) { c.Guards[0] = "db" },
		func(c *Claim) { c.Settled = true },
	}
	if fields := reflect.TypeFor[Claim]().NumField(); fields != len(changes) {
		t.Fatalf("a claim has %d fields, and %d are changed here", fields, len(changes))
	}
	c := Claim{Guards: []string{"web"}, Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.0.0.100/24"), Interface: "eth0"}}}
	for i, change := range append([]func(*Claim){func(*Claim) {}}, changes...) {
		change(&c)
		want := map[string]Claim{name: c, "VI_2": {Token: 3}}
		if err := r.Remember(want); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, opened(t, dir).Data.Claims, cmpopts.EquateComparable(netip.Prefix{}, netip.Addr{})); diff != "" {
			t.Errorf("after change %d the next run finds (-want +got):\n%s", i, diff)
		}
	}
	r.Forget(name, "VI_2")
	if err := r.Tidy(); err != nil {
		t.Fatal(err)
	}
	if next := opened(t, dir); next.Damage != nil || len(next.Data.Claims) > 0 {
		t.Errorf("after all were released the next run finds %v, %v", next.Data.Claims, next.Damage)
	}
}

// TestRunStateListsRoutesFirst: a route is in the file before SetExtras returns. That it is gone may be written later. The parts of
// the file that are encoded once have each change.
func TestRunStateListsRoutesFirst(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	var e holding.Extras
	for _, to := range []string{"10.20.0.0/16", "10.21.0.0/16"} {
		e = e.Join(holding.Extras{Routes: []holding.Route{{To: netip.MustParsePrefix(to)}}})
		links := vmac.State{Links: []holding.Link{{Name: to}}}
		if err := errors.Join(r.SetLinks(links), r.SetExtras("VI_1", e)); err != nil {
			t.Fatal(err)
		}
		if next := opened(t, dir).Data; !slices.Equal(next.Extras["VI_1"].Texts(), e.Texts()) || !slices.Equal(next.Links.Links, links.Links) {
			t.Errorf("after %s the next run finds %+v", to, next)
		}
	}
	if err := errors.Join(r.SetExtras("VI_1", holding.Extras{}), r.Tidy()); err != nil {
		t.Fatal(err)
	}
	if next := opened(t, dir); next.Damage != nil || len(next.Data.Extras) > 0 {
		t.Errorf("at the end the next run finds %v, %v", next.Data.Extras, next.Damage)
	}
}

// TestRunStateIsRemoved: the file comes back, or a crash would leave everything behind.
func TestRunStateIsRemoved(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	if err := errors.Join(r.Remember(map[string]Claim{"VI_1": {Token: 3}}), os.Remove(r.path)); err != nil {
		t.Fatal(err)
	}
	if r.Restore(); !opened(t, dir).Knows("VI_1") {
		t.Error("the next run does not find the claim")
	}
}

func TestRunStateKeepsUnknownFields(t *testing.T) {
	boot, err := boottime.ID()
	if err != nil {
		t.Fatal(err)
	}
	dir, text := conftest.FileWith(t, "claims.json", `{"boot":"`+boot+`","claims":{"VI_1":{"token":6,"addresses":null,"inner":1}},"later":2}`)
	r := opened(t, dir)
	if err := r.Settle("VI_1"); err != nil || r.Damage != nil || !strings.Contains(text(), `"settled":true,"inner":1}`) {
		t.Errorf("%v, %v: %s", err, r.Damage, text())
	}
	r.Forget("VI_1")
	if err := errors.Join(r.Tidy(), r.Remember(map[string]Claim{"VI_1": {Token: 7}})); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(text(), `{"VI_1":{"token":7,"addresses":null}},"later":2}`) {
		t.Errorf("a field of a claim has to end with the claim, and the file has no number: %s", text())
	}
}

func TestNewerStateIsRefused(t *testing.T) {
	const newer = `{"format":99,"incarnation":"later"}`
	for _, name := range []string{"claims.json", "guard-web.json"} {
		dir, text := conftest.FileWith(t, name, newer)
		if _, err := Open(dir); !errors.Is(err, member.ErrConfig) || !strings.Contains(err.Error(), name+": the data has format 99") ||
			text() != newer {
			t.Errorf("%s: %v; it has %s", name, err, text())
		}
	}
}

// The next program learns of a handover once. Release 0.2.0 has to be able to read the run state all the same.
func TestHandoverIsLeftInAFileOfItsOwn(t *testing.T) {
	dir, given := t.TempDir(), []string{"VI_1"}
	r := opened(t, dir)
	if err := r.Leave(boottime.Now(), &settings.Settings{}, nil, &Left{HandedOver: given}); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(r.path); err != nil || strings.Contains(string(text), "VI_1") {
		t.Errorf("the run state has: %s, %v", text, err)
	}
	for _, want := range [][]string{given, nil} {
		r = opened(t, dir)
		if left, err := r.Take(); err != nil || left == nil || !slices.Equal(left.HandedOver, want) {
			t.Fatalf("left: %+v, %v; want %q handed over", left, err, want)
		}
		if err := r.Leave(boottime.Now(), &settings.Settings{}, nil, &Left{}); err != nil {
			t.Fatal(err)
		}
	}
}

// A sequence has 64 bits, and the next program needs each of them.
func TestSequencesAreLeft(t *testing.T) {
	dir, given := t.TempDir(), map[string]vrrp.Sequence{"VI_1": 1<<63 + 1}
	if err := opened(t, dir).Leave(boottime.Now(), &settings.Settings{}, nil, &Left{Sequences: given}); err != nil {
		t.Fatal(err)
	}
	if left, err := opened(t, dir).Take(); err != nil || left == nil || !reflect.DeepEqual(left.Sequences, given) {
		t.Errorf("left: %+v, %v", left, err)
	}
}
