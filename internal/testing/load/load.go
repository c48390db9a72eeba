package load

import (
	"os"
	"path"
	"sync"
	"testing"
	"time"
)

// The environment of a test.
const (
	// ModeEnv has a Mode. Without it only the light tests run.
	ModeEnv = "SOLOVIP_TESTS"
	// SharedEnv names a directory that all test processes of one run share, and that is removed after it.
	SharedEnv = "SOLOVIP_TEST_SHARED"
	// GuestEnv is set in an emulated machine. The test on its host has taken the room.
	GuestEnv = "SOLOVIP_VM"
)

// Mode says which tests run.
type Mode string

// The modes.
const (
	Light  Mode = ""
	All    Mode = "all"
	Search Mode = "search"
)

// The keys of a test's attributes.
const (
	ClassAttr  = "load"        // the Class of a heavy test that has skipped
	SearchAttr = "search-only" // no check runs that test
	HeldAttr   = "held"        // for how long a test has had its room
)

// Class says how much of the machine a test needs.
type Class string

// The classes.
const (
	// Build compiles what other tests run. The runner lets it end before the first daemon starts.
	Build Class = "build"
	// Cluster is a few daemons that mostly wait for their timers.
	Cluster Class = "cluster"
	// BootedHosts is a cluster of hosts with systemd, or a test that is as busy.
	BootedHosts Class = "booted-hosts"
	// Scenario is a cluster under the lab's observer. The lab raises its priority, so the runner starts no other cluster beside it.
	Scenario Class = "scenario"
	// Computation fills a core under a clock of its own.
	Computation Class = "computation"
	// Emulator is an emulated machine with a clock of its own.
	Emulator Class = "emulator"
	// Exclusive bounds a real time. No other heavy test runs beside it.
	Exclusive Class = "exclusive"
)

// holders has the names of this process's tests that have their room.
var holders sync.Map //nolint:gochecknoglobals // harnesses are given nothing but the test

// Take waits until the machine has room for the test, and keeps that room until the test ends. Call it after Parallel.
// The first call counts, for the test and all its subtests. So a test can ask for more than its harness will.
func Take(tb testing.TB, class Class) {
	tb.Helper()
	Heavy(tb, class)
	if isExempt(tb) || hasRoom(tb.Name()) {
		return
	}
	release, err := thisMachine().reserve(class)
	if err != nil {
		tb.Fatalf("wait for room on this machine: %v", err)
	}
	holders.Store(tb.Name(), class)
	begin := time.Now()
	tb.Cleanup(func() {
		tb.Attr(HeldAttr, time.Since(begin).String())
		holders.Delete(tb.Name())
		release()
	})
}

// Heavy skips the test as Take does, but takes no room. It is for a test that prepares something before its subtests take theirs.
func Heavy(tb testing.TB, class Class) {
	tb.Helper()
	if mode() == Light && !isExempt(tb) {
		tb.Attr(ClassAttr, string(class))
		tb.Skip("a heavy test: run `make test-all`, or set " + ModeEnv + "=all")
	}
}

func mode() Mode { return Mode(os.Getenv(ModeEnv)) }

// isExempt reports whether the machine belongs to the caller anyway.
func isExempt(tb testing.TB) bool {
	tb.Helper()
	_, isBenchmark := tb.(*testing.B)
	return isBenchmark || os.Getenv(GuestEnv) != ""
}

func hasRoom(test string) bool {
	for ; test != "."; test = path.Dir(test) {
		if _, holds := holders.Load(test); holds {
			return true
		}
	}
	return false
}
