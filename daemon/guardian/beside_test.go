package guardian

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// beside runs a guardian with a worker of the given kind and another one beside it, which has its own diary.
func beside(t *testing.T, kind, other string) (r *run, second string) {
	t.Helper()
	second = filepath.Join(t.TempDir(), "second")
	return guard(t, kind, func(c *Config) {
		c.Workers = append(c.Workers, Worker{Name: "second", Args: []string{other, second}, Beside: true})
	}), second
}

// starts returns how many processes a diary lists.
func starts(diary string) int { return strings.Count(strings.Join(lines(diary), "\n"), "start ") }

// A worker beside that has nothing to do ends, and is started again by the next SIGHUP. The other worker is not affected.
func TestAWorkerBesideRests(t *testing.T) {
	r, second := beside(t, "steady", "rests")
	r.line(0, "start ")
	r.tells("READY=1") // the guardian passes no signal on until it has heard from the worker
	for n := range 3 {
		awaitLine(t, second, n)
		r.signals <- syscall.SIGHUP
		r.line(n+1, "hangup")
	}
	awaitLine(t, second, 3)
	r.signals <- syscall.SIGTERM
	r.ends(0)
	if n := starts(r.diary); n != 1 {
		t.Errorf("the other worker was started %d times", n)
	}
}

// A worker beside that never becomes ready, or that refuses to run, is started again and again. That does not end
// the other worker.
func TestAWorkerBesideHasItsOwnTroubles(t *testing.T) {
	for _, kind := range []string{"stillborn", "refuses"} {
		r, second := beside(t, "steady", kind)
		r.line(0, "start ")
		awaitLine(t, second, 3)
		if n := starts(r.diary); n != 1 {
			t.Errorf("%s: the other worker was started %d times", kind, n)
		}
		r.signals <- syscall.SIGTERM
		r.line(1, "terminated")
	}
	r, second := beside(t, "steady", "steady")
	for n := range 2 {
		awaitLine(t, second, n)
		kill(t, pidOf(t, lines(second)[n]), syscall.SIGKILL)
	}
	awaitLine(t, second, 2)
	kill(t, pidOf(t, lines(second)[2]), syscall.SIGSTOP)
	awaitLine(t, second, 3)
	r.signals <- syscall.SIGTERM
	r.line(1, "terminated")
	r.ends(0)
}

// It is stopped after the others have ended.
func TestAWorkerBesideStopsLast(t *testing.T) {
	r, second := beside(t, "stubborn", "steady")
	r.line(0, "start ")
	awaitLine(t, second, 0)
	r.signals <- syscall.SIGTERM
	r.line(1, "terminated")
	<-time.After(5 * tickEvery)
	if l := lines(second); len(l) != 1 {
		t.Errorf("while the other one stops it heard %q", l[1:])
	}
	r.signals <- syscall.SIGTERM
	r.ends(1)

	r, second = beside(t, "steady", "steady")
	r.line(0, "start ")
	awaitLine(t, second, 0)
	r.signals <- syscall.SIGTERM
	r.ends(0)
	if l := lines(second); len(l) != 2 || l[1] != "terminated" {
		t.Errorf("it heard %q, want that it has to stop", l[1:])
	}
}

// It is stopped all the same if another one cannot end, because that one may wait for it in the kernel.
func TestAWorkerBesideIsStoppedIfAnotherCannotEnd(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pid")
	r, second := beside(t, "stubborn", "traces:"+file)
	pid := r.pid(0)
	if err := os.WriteFile(file, []byte(strconv.Itoa(pid)), 0o600); err != nil {
		t.Fatal(err)
	}
	awaitLine(t, second, 1)
	if said := lines(second)[1]; said != "traces: <nil>" {
		t.Skip(said)
	}
	r.signals <- syscall.SIGTERM
	kill(t, pid, syscall.SIGKILL)
	awaitLine(t, second, 2)
	if said := lines(second)[2]; said != "terminated" {
		t.Errorf("it heard %q, want that it has to stop", said)
	}
	await.That(t, "another one cleans up", func() bool { return await.Seen(t, starts(r.diary)) == 2 })
	r.signals <- syscall.SIGTERM
	r.ends(1)
}

// When the program is restarted, the worker beside ends at once, even if it does not cooperate.
func TestAWorkerBesideLeaves(t *testing.T) {
	for _, kind := range []string{"steady", "deaf"} {
		r, second := beside(t, "leaves", kind)
		r.ends(Again)
		for _, line := range lines(second) {
			if pid, ok := strings.CutPrefix(line, "start "); ok {
				await.That(t, kind+": its end", func() bool { return syscall.Kill(pidOf(t, "start "+pid), 0) != nil })
			} else if line != "" {
				t.Errorf("%s: it heard %q", kind, line)
			}
		}
	}
}
