package guard

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
)

// This file kills a guarded unit without systemd's help.
//
// systemd or D-Bus may be hung when this node's permission to run the service ends. So the processes of the service's member units are
// killed directly, before systemd is contacted. Until a unit's stop job has run, systemd may start the unit again, because of Restart= or a
// start job that was still queued. So a "sweeper" keeps killing whatever appears in the unit's cgroups until then.

// sweepEvery is how often the cgroups are emptied. The sweeper has to poll: systemd removes the cgroup of a unit that has ended, and
// creates a new one for the restart, so there is nothing to watch.
const sweepEvery = 5 * time.Millisecond

// sweeper keeps cgroups empty.
type sweeper struct {
	mu     sync.Mutex // guards the fields below
	stop   func()     // ends the sweeping and waits for its goroutine; nil while the sweeper is not running
	struck []string   // the members in which a process was killed since the last verified stop
}

func (u *unit) signalKnown() {
	groups := u.groups.known()
	_, listed := u.offspring.last.get()
	find := func() []process { return slices.Concat(groups.processes(), listed) }
	emptyGroups := func() {
		u.cages.kill()
		u.sweeper.sweep(groups, true)
	}
	u.offspring.last.killWith(find, emptyGroups, stopsAUnit)
}

// strike kills all known processes of the service, and starts the sweeper. Neither depends on systemd. Then it scans for processes that
// have left the cgroups. The scan runs in the background, because a slow scan must not delay telling systemd to stop the unit. The returned
// function waits for the scan.
func (u *unit) strike() (await func()) {
	u.signalKnown()
	u.sweeper.begin(func() { u.sweeper.sweep(u.groups.known(), false) })
	u.cages.strike()
	var scan sync.WaitGroup
	scan.Go(func() {
		all, _ := u.offspring.look(u.groups.known().service()) // if this fails, verifying the stop will report the error
		killAll(slices.DeleteFunc(all, stopsAUnit))
	})
	return scan.Wait
}

// begin calls sweep at every sweepEvery until rest is called. It does nothing if the sweeper is already running.
func (s *sweeper) begin(sweep func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for wait.Pause(ctx, sweepEvery) {
			sweep()
		}
	})
	s.stop = func() {
		cancel()
		running.Wait()
	}
}

func (s *sweeper) sweeps() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stop != nil
}

// rest ends the sweeping. No process is killed after it has returned.
func (s *sweeper) rest() {
	s.mu.Lock()
	stop := s.stop
	s.stop = nil
	s.mu.Unlock()
	if stop != nil {
		stop()
	}
}

// sweep kills the processes in the cgroups, but tries to spare the commands with which systemd stops a unit. A "passive" member, such as a
// oneshot service, is active without a process, so only those commands can end it. And ExecStopPost= cleans up after any member.
//
// A passive member's stop commands are always spared. Any other member's cgroup is killed as a whole if this is the first sweep of a kill
// (first), or if the cgroup contains a process that is not a stop command.
func (s *sweeper) sweep(groups memberGroups, first bool) {
	for _, m := range groups {
		victims, _ := m.member().grouped() // if this fails, verifying the stop will report the error
		if slices.ContainsFunc(victims, func(p process) bool { return p.pid == os.Getpid() }) {
			continue
		}
		if m.Passive || !first {
			victims = slices.DeleteFunc(victims, stopsAUnit)
		}
		if !m.Passive && (first || len(victims) > 0) {
			cgroup(filepath.Join(unitRoots()[0], m.Group)).kill()
		}
		killAll(victims) // the next sweep finds whatever they fork in the meantime
		s.mu.Lock()
		if len(victims) > 0 && !slices.Contains(s.struck, m.Name) {
			s.struck = append(s.struck, m.Name)
		}
		s.mu.Unlock()
	}
}

// hit returns the members in which something was killed.
func (s *sweeper) hit() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.struck)
}

// forget is called when the service is verified to be stopped, or is started.
func (s *sweeper) forget() {
	s.rest()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.struck = nil
}

// stopsAUnit reports whether the process belongs to an ExecStop= or ExecStopPost= command, or may be about to run one. systemd gives each
// command a session of its own, and sets $SERVICE_RESULT only for these two kinds: see systemd.exec(5).
func stopsAUnit(p process) bool {
	pid := p.session
	if pid <= 1 {
		pid = p.pid // the process has no session of its own yet
	}
	leader := "/proc/" + strconv.Itoa(pid)
	program, err := os.Readlink(leader + "/exe")
	if err != nil {
		return false
	}
	name := filepath.Base(strings.TrimSuffix(program, " (deleted)"))
	if p.parent == 1 && p.pid == pid && (name == "systemd" || name == "systemd-executor") {
		return true // systemd has just forked the process, which has not executed its command yet
	}
	env, _ := os.ReadFile(leader + "/environ")
	if len(env) == 0 {
		if args, err := os.ReadFile(leader + "/cmdline"); err == nil && len(args) == 0 {
			return true // the kernel is still loading its program
		}
		env, _ = os.ReadFile(leader + "/environ")
	}
	return bytes.Contains(append([]byte{0}, env...), []byte("\x00SERVICE_RESULT="))
}
