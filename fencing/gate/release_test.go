package gate

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/release"
)

// holderProgram is the path of a build of testdata/holder.
type holderProgram string

// buildHolder builds it with the gate of the module in that folder, which stays as it is.
func buildHolder(tb testing.TB, module string) holderProgram {
	tb.Helper()
	source, err := filepath.Abs("testdata/holder/main.go")
	check(tb, err)
	program := filepath.Join(tb.TempDir(), "holder")
	overlay := program + ".json"
	check(tb, os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {"holder/main.go": %q}}`, source), 0o600))
	build := exec.Command("go", "build", "-C", module, "-buildvcs=false", "-overlay", overlay, "-o", program, "./holder")
	if out, err := build.CombinedOutput(); err != nil {
		tb.Fatalf("%v: %s", err, out)
	}
	return holderProgram(program)
}

// releasedHolder builds it with the gate of the newest release.
func releasedHolder(tb testing.TB) holderProgram {
	tb.Helper()
	newest, err := release.Newest()
	check(tb, err)
	module, err := newest.Source(tb.Context())
	need(tb, !errors.Is(err, release.ErrNoHistory), "the git history")
	check(tb, err)
	return buildHolder(tb, module)
}

func (p holderProgram) arm(tb testing.TB, vips ...netip.Addr) {
	tb.Helper()
	run := exec.Command(string(p), fmt.Sprint("-until=", boottime.Now().Add(30*time.Minute).UnixNano()))
	for _, a := range vips {
		run.Args = append(run.Args, a.String())
	}
	if out, err := run.CombinedOutput(); err != nil {
		tb.Fatalf("%v: %s", err, out)
	}
}

// After an upgrade, and after the way back, the VIPs in the other release's tables are shut unless they are armed again.
func TestTablesOfTheNewestRelease(t *testing.T) {
	load.Heavy(t, load.Cluster)
	released := releasedHolder(t)
	present := buildHolder(t, "../..")
	l := newUntimedLink(t)
	vips := []netip.Addr{vip, vip2, vip6}
	for _, a := range vips {
		l.hold(a)
	}
	for _, step := range []struct {
		name    string
		program holderProgram
		armed   []netip.Addr
	}{
		{"before", released, vips},
		{"upgraded", present, []netip.Addr{vip}},
		{"back", released, []netip.Addr{vip2}},
	} {
		step.program.arm(t, step.armed...)
		for _, a := range vips {
			if sent := maySend(t, a); sent != slices.Contains(step.armed, a) {
				t.Errorf("%s: %v are armed, and %v may send: %t", step.name, step.armed, a, sent)
			}
		}
	}
}
