package orphans

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/state/runstate"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A process that steps in leaves the stop commands to a worker that has a duty, and to a kill that is under way.
func TestOnlyOneProcessRunsTheStopCommands(t *testing.T) {
	s := Services{RunDir: t.TempDir()}
	socket, err := control.Listen(s.RunDir)
	must(t, err)
	defer socket.Close()
	must(t, Await(s.RunDir))
	if !s.unattended() {
		t.Error("a worker that hangs in its start keeps the supervisor from stepping in")
	}
	for _, duty := range []Duty{Killing, Attending} {
		end, err := Assume(s.RunDir, duty)
		must(t, err)
		if s.stopOnce(t.Context()) {
			t.Errorf("the supervisor steps in although the worker has the duty %d", duty)
		}
		end()
	}
	notice, err := announce(s.RunDir)
	must(t, err)
	defer notice.Close()
	if s.stopOnce(t.Context()) {
		t.Error("a second kill runs beside the first")
	}
}

// If the watch kept a file that has been removed, it would never see the worker, and would go on killing its services.
func TestRemovedLockFileIsNoticed(t *testing.T) {
	dir := t.TempDir()
	must(t, Await(dir))
	file, err := openLock(dir, 0)
	must(t, err)
	defer file.Close()
	goneBefore := isGone(file)
	must(t, os.Remove(filepath.Join(dir, lockFile)))
	if goneBefore || !isGone(file) {
		t.Errorf("gone before the removal: %t, after it: %t", goneBefore, isGone(file))
	}
}

func TestInheritedServicesEndWithTheirPermissions(t *testing.T) {
	const ms = time.Millisecond
	for name, row := range map[string]struct{ first, second, want time.Duration }{
		"one renewal":       {5000 * ms, 5000 * ms, 5000 * ms},
		"two renewals":      {5000 * ms, 5700 * ms, 5700 * ms},
		"one is much older": {3000 * ms, 5700 * ms, 4000 * ms},
	} {
		run := runstate.Data{
			Claims: map[string]runstate.Claim{"db": {Guards: []string{"db"}}, "web": {Guards: []string{"web"}}, "bare": {}},
			Left: &runstate.Left{Claims: map[string]restart.LeftClaim{
				"db": {Until: row.first}, "web": {Until: row.second}, "bare": {Until: ms},
			}},
		}
		if got := inheritedUntil(run); got != row.want {
			t.Errorf("%s: the services are killed at %v, want %v", name, got, row.want)
		}
	}
}
