package stories_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
)

// This file has the table of the situations in which a holder loses its VIP without a clean stop. killedsite_test.go plays a row.

// holderFailure is what happens to the holder.
type holderFailure string

const (
	holderCutOff     holderFailure = "cut"
	cutThenHangs     holderFailure = "cut-hangs" // the worker begins to hang shortly before the permission ends
	workerKilled     holderFailure = "worker-killed"
	workerHangs      holderFailure = "worker-hangs"
	supervisorKilled holderFailure = "supervisor-killed"
	supervisorStuck  holderFailure = "supervisor-stuck"
	bothFrozen       holderFailure = "both-frozen"
)

// hostTrouble is the state of the holder's host at that moment.
type hostTrouble string

const (
	hostFine       hostTrouble = "fine"
	stateStalled   hostTrouble = "state"
	runDirStalled  hostTrouble = "run"
	programStalled hostTrouble = "program"
	hostStarved    hostTrouble = "starved"
	systemdReloads hostTrouble = "reloads"

	// The steps of a live upgrade. If the program's disk hangs once the old worker has left, nothing else has to fail.
	upgradeStalls  hostTrouble = "up-program"
	upgradeSpawned hostTrouble = "up-spawned" // the new worker has just been started
	upgradeAdopts  hostTrouble = "up-adopts"  // it has the run directory, and has deleted the note with the permission
)

// nothingElse is the failure of a row whose trouble is enough.
const nothingElse holderFailure = "none"

type killRow struct {
	failure holderFailure
	trouble hostTrouble
	fast    bool // timing fast and a short kill_timeout, instead of the defaults
	unit    bool // the guard has a unit, instead of a command
	mount   bool // SIGKILL does not end the holder's service, and its stop command takes most of kill_timeout
}

func (r killRow) String() string {
	timing := map[bool]string{false: "default", true: "fast"}[r.fast]
	guard := map[bool]string{false: "command", true: "unit"}[r.unit]
	if r.mount {
		guard = map[bool]string{false: "stop", true: "oneshot"}[r.unit]
	}
	return fmt.Sprintf("%s,%s,%s,%s", r.failure, r.trouble, timing, guard)
}

// isStatedLimit reports whether only the clean-up could end the service, while its program cannot be started. docs/reference/limits.md
// states these cases.
func (r killRow) isStatedLimit() bool {
	supervisorDead := r.failure == supervisorKilled || r.failure == supervisorStuck
	needsCleanUp := r.failure == bothFrozen || (supervisorDead && r.unit)
	return needsCleanUp && r.trouble == programStalled
}

// commonKills has a row for each process that can end the service: the supervisor, the clean-up and the worker. It also has a
// service that only its stop command ends, and a live upgrade.
var commonKills = []killRow{
	{failure: workerHangs, trouble: runDirStalled, fast: true},
	{failure: bothFrozen, trouble: runDirStalled, unit: true},
	{failure: holderCutOff, trouble: hostStarved},
	{failure: cutThenHangs, trouble: hostFine, unit: true, mount: true},
	{failure: workerHangs, trouble: upgradeAdopts, mount: true},
}

var rarerKills = []killRow{
	{failure: workerKilled, trouble: programStalled, unit: true},
	{failure: workerKilled, trouble: runDirStalled, unit: true},
	{failure: supervisorKilled, trouble: runDirStalled, unit: true},
	{failure: supervisorStuck, trouble: runDirStalled},
	{failure: supervisorKilled, trouble: stateStalled, fast: true, unit: true},
	{failure: bothFrozen, trouble: systemdReloads, fast: true},
	{failure: holderCutOff, trouble: hostStarved, unit: true},
	{failure: workerHangs, trouble: runDirStalled, fast: true, mount: true},
	{failure: workerKilled, trouble: runDirStalled, unit: true, mount: true},
	{failure: workerHangs, trouble: upgradeSpawned, unit: true},
	{failure: nothingElse, trouble: upgradeStalls, unit: true},
}

// pairedKills returns rows in which each value of one dimension meets each value of the three others.
func pairedKills() []killRow {
	var rows []killRow
	for f, failure := range []holderFailure{holderCutOff, workerKilled, workerHangs, supervisorKilled, supervisorStuck, bothFrozen} {
		for h, trouble := range []hostTrouble{stateStalled, runDirStalled, programStalled, hostStarved, systemdReloads} {
			row := killRow{failure: failure, trouble: trouble, fast: (f+h)%2 == 1, unit: (f/2+h)%2 == 0}
			row.unit = row.unit && !row.isStatedLimit()
			rows = append(rows, row)
		}
	}
	return slices.DeleteFunc(slices.Concat(rows, mountKills(), upgradeKills()), killRow.isStatedLimit)
}

// mountKills returns a row for each failure and each kind of stop command.
func mountKills() []killRow {
	var rows []killRow
	for f, failure := range []holderFailure{holderCutOff, cutThenHangs, workerKilled, workerHangs, supervisorKilled, bothFrozen} {
		fast := f%2 == 0
		rows = append(rows,
			killRow{failure: failure, trouble: hostFine, mount: true, fast: fast},
			killRow{failure: failure, trouble: runDirStalled, mount: true, unit: true, fast: !fast && failure != cutThenHangs})
	}
	return rows
}

// upgradeKills returns a row for each failure at each step of a live upgrade.
func upgradeKills() []killRow {
	rows := []killRow{{failure: nothingElse, trouble: upgradeStalls, mount: true}}
	for f, failure := range []holderFailure{workerKilled, workerHangs, supervisorKilled, bothFrozen} {
		for h, step := range []hostTrouble{upgradeSpawned, upgradeAdopts} {
			rows = append(rows, killRow{failure: failure, trouble: step, fast: f%2 == h, unit: f/2 == h, mount: (f+h)%3 != 0})
		}
	}
	return rows
}

// TestKillInTime shows that the holder's service has ended before the other node starts its own.
// These tests have short names, because the name is part of the paths of their sockets.
func TestKillInTime(t *testing.T) {
	t.Parallel()
	playKills(t, commonKills)
}

func TestKillRarer(t *testing.T) {
	t.Parallel()
	playKills(t, rarerKills)
}

func TestKillPairs(t *testing.T) {
	t.Parallel()
	load.SearchOnly(t, load.Exclusive) // as the rows with a starved host are
	playKills(t, pairedKills())
}

func playKills(t *testing.T, rows []killRow) {
	t.Helper()
	for _, row := range rows {
		t.Run(row.String(), func(t *testing.T) {
			if row.trouble == hostStarved {
				load.Take(t, load.Exclusive) // other tests would take away even the little CPU time that the host has
			} else {
				t.Parallel()
			}
			s := newKillSite(t, row)
			s.play(row)
			s.Await("the service starts again", func() bool { return s.starts() != "" })
			if strings.Contains(s.starts(), "twice") {
				t.Errorf("the service has noted %q", s.starts())
			}
		})
	}
}

// TestReloadOfSystemdCutsNoStopShort reloads systemd in each part of a stop that can take longer than the unit's TimeoutStopSec=.
// The next start has the unit's own time again.
func TestReloadOfSystemdCutsNoStopShort(t *testing.T) {
	t.Parallel()
	const done = "/run/done" // each systemd has its own /run
	const slow = `"/bin/sh -c 'for pause in 2 0.3 0.3 0.3; do sleep $pause; systemctl daemon-reload; done; sleep 0.3; touch ` + done + `'"`
	const slowGuard = "guard slow {\nprotects VI_1\nstart /bin/true\nkill_timeout 20\nstop " + slow + "\n}\n"
	for name, story := range map[string]struct{ conf, end string }{
		"guarded service": {slowGuard, "systemctl stop solovip"},
		"shutdown_script": {"global_defs {\nshutdown_script " + slow + "\nshutdown_script_timeout 20\n}\n", "systemctl stop solovip"},
		"clean-up":        {slowGuard, "systemctl kill --signal=KILL solovip; systemctl stop solovip"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := bootSystemdWith(t, story.conf+unitConf)
			s.must("systemctl", "start", "solovip")
			s.awaitHeld(true)
			own := s.property("TimeoutStopUSec")
			// systemd keeps a stopped unit loaded, with its timeout, only if another unit refers to it.
			s.must("systemd-run", "-p", "DefaultDependencies=no", "-p", "After=solovip.service", "sleep", "1000")
			s.must("rm", "-f", done)
			s.must("sh", "-c", story.end)
			s.must("test", "-e", done)
			if result := s.property("Result"); result == "timeout" {
				t.Errorf("the stop has the result %q", result)
			}
			if left, _ := os.ReadDir(fmt.Sprintf("/proc/%d/root/run/systemd/system", s.pid)); len(left) > 0 {
				t.Errorf("the stop has left %v", left)
			}
			s.must("systemctl", "start", "solovip")
			s.b.await(await.Patience, "the unit has its own timeout again", func() bool { return s.property("TimeoutStopUSec") == own })
		})
	}
}

// TestWaitOfAUnit shows that n2's forecast follows what systemd says about the unit on n1. n2 itself runs a command that SIGKILL ends.
func TestWaitOfAUnit(t *testing.T) {
	t.Parallel()
	const between = 6500 // ms: the VIP moves in 3 s, and the services wait for 2.5 s or 4.4 s
	s := newKillSite(t, killRow{trouble: hostFine, unit: true})
	forecast := func() int64 {
		snapshot, answers := s.N2.Status()
		if !answers || snapshot.Failover == nil {
			return -1
		}
		return snapshot.Failover.InMS
	}
	s.Await("a unit that SIGKILL ends keeps the short wait", func() bool {
		ms := forecast()
		return ms > 0 && ms < between
	})
	// The members pass stop times on to each other, so a node must not report the long one even for a moment after its start.
	s.shell(beginUpgrade)
	s.Never(4*time.Second, "a new process reports the long wait", func() bool { return forecast() > between })
	s.shell("echo ExecStopPost=/bin/true >>units/writer.service; systemctl daemon-reload; systemctl kill --signal=KILL writer")
	s.Await("the changed unit gets the long wait", func() bool { return forecast() > between })
}
