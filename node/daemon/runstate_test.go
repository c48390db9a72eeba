package daemon

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/solovip/solovip/holding"
	"github.com/solovip/solovip/holding/vmac"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// opened returns what the next run finds.
func opened(t *testing.T, dir string) *runState {
	t.Helper()
	r, err := openRunState(dir)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestRunStateSaysWhatMayBeOn(t *testing.T) {
	dir := t.TempDir()
	one := runClaim{
		Token: 7, Gated: true, Guards: []string{"web"},
		Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.0.0.100/24"), Interface: "eth0", Label: "eth0:1"}},
	}
	r := opened(t, dir)
	remembered := r.remember(map[string]runClaim{"VI_1": one, "VI_2": {Token: 3}})
	r.forget("VI_2")
	for _, err := range []error{remembered, r.tidy(), r.settle("VI_1"), r.settle("VI_2")} {
		if err != nil {
			t.Fatal(err)
		}
	}
	one.Settled = true
	want := map[string]runClaim{"VI_1": one}
	if diff := cmp.Diff(want, opened(t, dir).data.Claims, cmpopts.EquateComparable(netip.Prefix{}, netip.Addr{})); diff != "" {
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
	if err := r.remember(map[string]runClaim{"VI_1": {}}); err == nil || len(r.data.Claims) > 0 {
		t.Errorf("remembered all the same: %v, %v", err, r.data.Claims)
	}
}

// Only one successor can adopt what was left in place.
func TestLeftInPlaceForOneSuccessor(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	if err := r.remember(map[string]runClaim{"VI_1": {Token: 7}}); err != nil {
		t.Fatal(err)
	}
	if err := r.leave(&leftBehind{Mode: "lease", Claims: map[string]leftClaim{"VI_1": {Until: 5}}}, map[string]node.Kept{"VI_1": {Token: 8}}); err != nil {
		t.Fatal(err)
	}
	next := opened(t, dir)
	left, err := next.take()
	if err != nil || left == nil || left.Claims["VI_1"].Until != 5 || next.data.Claims["VI_1"].Token != 8 {
		t.Errorf("the successor finds %+v, %+v, %v", left, next.data, err)
	}
	after := opened(t, dir)
	if left, err := after.take(); left != nil || err != nil || len(after.data.Claims) != 1 {
		t.Errorf("the one after finds %+v, %+v, %v: want something to clean up, nothing to adopt", left, after.data, err)
	}
}

// After a reboot nothing in the file exists any more.
func TestRunStateOfAnotherBoot(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	if err := r.remember(map[string]runClaim{"VI_1": {Token: 7}}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(r.path)
	if err != nil {
		t.Fatal(err)
	}
	other := strings.Replace(string(text), r.data.Boot, "another", 1)
	if err := os.WriteFile(r.path, []byte(other), 0o600); err != nil {
		t.Fatal(err)
	}
	if found := opened(t, dir).data.Claims; len(found) > 0 {
		t.Errorf("claims of another boot: %v", found)
	}
}

// damage damages a file in one way after the other.
func damage(t *testing.T, path string, check func(t *testing.T)) {
	t.Helper()
	for what, text := range map[string]string{
		"empty": "", "truncated": `{"boot": "x", "cla`, "garbage": "\x00\xff", "null": "null", "hollow": "{}", "a list": "[]", "newer": `{"version": 2, "state": {"VI_1": 7}}`,
		"a directory": "", "a pipe": "",
	} {
		t.Run(what, func(t *testing.T) {
			err := os.RemoveAll(path)
			switch what {
			case "a directory":
				err = errors.Join(err, os.MkdirAll(filepath.Join(path, "full"), 0o700))
			case "a pipe":
				err = errors.Join(err, syscall.Mkfifo(path, 0o600))
			default:
				err = errors.Join(err, os.WriteFile(path, []byte(text), 0o600))
			}
			if err != nil {
				t.Fatal(err)
			}
			check(t)
			if _, err := os.Lstat(path + ".damaged"); err != nil {
				t.Errorf("it is not kept: %v", err)
			}
		})
	}
}

// A damaged run state means that everything may be on this host, not that nothing is.
func TestRunStateDamaged(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "claims.json")
	damage(t, path, func(t *testing.T) {
		r := opened(t, dir)
		if r.damage == nil || !strings.Contains(r.damage.Error(), path+".damaged") {
			t.Errorf("its damage is %v", r.damage)
		}
		if err := r.remember(map[string]runClaim{"VI_1": {Token: 7}}); err != nil {
			t.Fatal(err)
		}
		if next := opened(t, dir); next.damage != nil || len(next.data.Claims) != 1 {
			t.Errorf("the next run finds %v, %v", next.data, next.damage)
		}
	})
}

// Only claims that have changed are encoded again, so each of their fields has to count as a change.
func TestRunStateHasEachChange(t *testing.T) {
	const name = `V"1`
	dir := t.TempDir()
	r := opened(t, dir)
	changes := []func(*runClaim){
		func(c *runClaim) { c.Token++ },
		func(c *runClaim) { c.Gated = true },
		func(c *runClaim) { c.Addresses[0].Label = "eth0:1" },
		func(c *runClaim) { c.Guards[0] = "db" },
		func(c *runClaim) { c.Settled = true },
	}
	if fields := reflect.TypeFor[runClaim]().NumField(); fields != len(changes) {
		t.Fatalf("a claim has %d fields, and %d are changed here", fields, len(changes))
	}
	c := runClaim{Guards: []string{"web"}, Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.0.0.100/24"), Interface: "eth0"}}}
	for i, change := range append([]func(*runClaim){func(*runClaim) {}}, changes...) {
		change(&c)
		want := map[string]runClaim{name: c, "VI_2": {Token: 3}}
		if err := r.remember(want); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, opened(t, dir).data.Claims, cmpopts.EquateComparable(netip.Prefix{}, netip.Addr{})); diff != "" {
			t.Errorf("after change %d the next run finds (-want +got):\n%s", i, diff)
		}
	}
	r.forget(name, "VI_2")
	if err := r.tidy(); err != nil {
		t.Fatal(err)
	}
	if next := opened(t, dir); next.damage != nil || len(next.data.Claims) > 0 {
		t.Errorf("after all were released the next run finds %v, %v", next.data.Claims, next.damage)
	}
}

// TestRunStateListsRoutesFirst: a route is in the file before setExtras returns. That it is gone may be written later. The parts of
// the file that are encoded once have each change.
func TestRunStateListsRoutesFirst(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	var e holding.Extras
	for _, to := range []string{"10.20.0.0/16", "10.21.0.0/16"} {
		e = e.Join(holding.Extras{Routes: []holding.Route{{To: netip.MustParsePrefix(to)}}})
		links := vmac.State{Links: []holding.Link{{Name: to}}}
		if err := errors.Join(r.setLinks(links), r.setExtras("VI_1", e)); err != nil {
			t.Fatal(err)
		}
		if next := opened(t, dir).data; !slices.Equal(next.Extras["VI_1"].Texts(), e.Texts()) || !slices.Equal(next.Links.Links, links.Links) {
			t.Errorf("after %s the next run finds %+v", to, next)
		}
	}
	if err := errors.Join(r.setExtras("VI_1", holding.Extras{}), r.tidy()); err != nil {
		t.Fatal(err)
	}
	if next := opened(t, dir); next.damage != nil || len(next.data.Extras) > 0 {
		t.Errorf("at the end the next run finds %v, %v", next.data.Extras, next.damage)
	}
}

// TestRunStateIsRemoved: the file comes back, or a crash would leave everything behind.
func TestRunStateIsRemoved(t *testing.T) {
	dir := t.TempDir()
	r := opened(t, dir)
	if err := errors.Join(r.remember(map[string]runClaim{"VI_1": {Token: 3}}), os.Remove(r.path)); err != nil {
		t.Fatal(err)
	}
	if r.restore(); !opened(t, dir).knows("VI_1") {
		t.Error("the next run does not find the claim")
	}
}
