package guard

import (
	"strings"
	"testing"
)

func TestAbsentUnit(t *testing.T) {
	guardOf := func(t *testing.T, dir string, pid1 *systemd) *Guard {
		t.Helper()
		g, err := New(Config{Name: "web", RunDir: dir, Systemd: "web.service", Units: pid1.dial})
		check(t, err)
		t.Cleanup(g.Close)
		return g
	}
	t.Run("it never ran", func(t *testing.T) {
		g := guardOf(t, t.TempDir(), &systemd{active: "inactive", load: loadNotFound})
		wantError(t, g.Start(t.Context(), nil), "not found")
		check(t, g.Stop(t.Context()))
		wantState(t, g, Stopped)
	})
	t.Run("its file was deleted while it ran", func(t *testing.T) {
		dir := t.TempDir()
		pid1 := &systemd{active: "inactive", result: "done"}
		g := guardOf(t, dir, pid1)
		check(t, g.Start(t.Context(), nil))
		pid1.load = loadNotFound
		wantState(t, g, Running)
		pid1.active = "inactive"
		wantState(t, g, Unknown)
		wantState(t, guardOf(t, dir, pid1), Unknown) // the next worker has only the run file
	})
	t.Run("its file was deleted after its stop", func(t *testing.T) {
		pid1 := &systemd{active: "inactive", result: "done"}
		g := guardOf(t, t.TempDir(), pid1)
		check(t, g.Start(t.Context(), nil))
		check(t, g.Stop(t.Context()))
		pid1.load = loadNotFound
		wantState(t, g, Stopped)
	})
}

func TestRefusedStopCountsOnlyForABrokenUnitThatIsDown(t *testing.T) {
	for _, row := range []struct {
		load, active string
		stopped      bool
	}{
		{loadBadSetting, "inactive", true},
		{loadBadSetting, "failed", true},
		{loadError, "inactive", true},
		{loadBadSetting, "active", false},
		{loadNotFound, "inactive", false},
		{"loaded", "inactive", false},
	} {
		pid1 := &systemd{active: "inactive", result: "done"}
		g, err := New(Config{Name: "web", RunDir: t.TempDir(), Systemd: "web.service", Units: pid1.dial})
		check(t, err)
		t.Cleanup(g.Close)
		check(t, g.Start(t.Context(), nil))
		pid1.load = row.load
		pid1.active = row.active
		pid1.refuses = true
		if err := g.driver.(*unit).end(t.Context(), false); (err == nil) != row.stopped {
			t.Errorf("the stop of a unit that is %s and %s returns %v", row.load, row.active, err)
		}
	}
}

func TestInspectNamesAUnitThatCannotStart(t *testing.T) {
	for load, want := range map[string]string{
		loadNotFound:   "has no unit web.service",
		loadMasked:     "web.service is masked",
		loadBadSetting: "cannot load web.service",
		loadError:      "cannot load web.service",
	} {
		pid1 := &systemd{active: "inactive", load: load}
		doubts, err := Inspect(t.Context(), Config{Systemd: "web.service", Units: pid1.dial})
		check(t, err)
		if len(doubts) != 1 || !strings.Contains(doubts[0].Text, want) {
			t.Errorf("%s: the doubts are %v, want %q", load, doubts, want)
		}
	}
}
