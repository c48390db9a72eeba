package stories_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// This file judges from outside whether two hosts run a PostgreSQL server at once: by their processes, and by the servers' logs.

// serverWatch looks at the processes of the hosts n1 and n2 all the time.
type serverWatch struct {
	mu    sync.Mutex          // guards the fields below
	procs map[string]*os.Root // by host: its /proc, which can still be read while the host dies
	seen  map[string]bool     // by host: a server was seen there
	both  []time.Time         // when both had one
}

// watchServers starts a serverWatch. At the end the test fails if both hosts had a server at once, or one never had any.
func watchServers(tb testing.TB) *serverWatch {
	tb.Helper()
	w := &serverWatch{procs: map[string]*os.Root{}, seen: map[string]bool{}}
	stop, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- w.run(stop) }()
	tb.Cleanup(func() {
		close(stop)
		if err := <-ended; err != nil {
			tb.Errorf("the processes of a host cannot be read: %v", err)
		}
		if len(w.both) > 0 {
			tb.Errorf("both hosts had a server, %d times from %s to %s", len(w.both), clock(w.both[0]), clock(w.both[len(w.both)-1]))
		}
		if !tb.Failed() && len(w.seen) < 2 {
			tb.Errorf("servers were seen only on %v", w.seen)
		}
		for _, proc := range w.procs {
			_ = proc.Close() // it was only read
		}
	})
	return w
}

func clock(at time.Time) string { return at.UTC().Format("15:04:05.000") }

// add watches a host that has just booted, instead of its earlier boot.
func (w *serverWatch) add(name string, s *systemd) {
	s.b.t.Helper()
	proc, err := os.OpenRoot(fmt.Sprintf("/proc/%d/root/proc", s.pid))
	if err != nil {
		s.b.t.Fatal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if earlier := w.procs[name]; earlier != nil {
		_ = earlier.Close() // it was only read
	}
	w.procs[name] = proc
}

func (w *serverWatch) run(stop <-chan struct{}) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return nil
		case <-tick.C:
			if err := w.look(); err != nil {
				return err
			}
		}
	}
}

// look takes one sample. It cannot read both hosts at the same instant, so a process of n1 has to be there before and after one of n2.
func (w *serverWatch) look() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var found [3][]string
	for i, name := range []string{"n1", "n2", "n1"} {
		var err error
		if found[i], err = serverProcesses(w.procs[name]); err != nil {
			return err
		}
		if len(found[i]) > 0 {
			w.seen[name] = true
		}
	}
	if len(found[1]) > 0 && slices.ContainsFunc(found[0], func(pid string) bool { return slices.Contains(found[2], pid) }) {
		w.both = append(w.both, time.Now())
	}
	return nil
}

// serverProcesses returns the IDs of PostgreSQL's processes in a /proc; nil: the host is not watched yet. Zombies do not count.
func serverProcesses(proc *os.Root) (pids []string, err error) {
	if proc == nil {
		return nil, nil
	}
	dir, err := proc.Open(".")
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	for _, pid := range names {
		if pid[0] < '1' || pid[0] > '9' {
			continue
		}
		stat, err := proc.ReadFile(pid + "/stat")
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ESRCH) {
			return nil, err
		}
		if _, state, is := strings.Cut(string(stat), " (postgres) "); is && state[0] != 'Z' && state[0] != 'X' {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// serverRun is what one server has logged, from its start until the next one on its host.
type serverRun struct {
	host  string
	lines []serverLine
}

type serverLine struct {
	at   time.Time
	text string
}

// serverRuns splits the log of a host's servers.
func serverRuns(host, log string) (runs []serverRun) {
	const stamp = "2006-01-02 15:04:05.000"
	for line := range strings.Lines(log) {
		at, err := time.Parse(stamp, line[:min(len(line), len(stamp))])
		if err != nil {
			continue // from pg_ctl, or the rest of a message
		}
		if len(runs) == 0 || strings.Contains(line, "starting PostgreSQL") {
			runs = append(runs, serverRun{host: host})
		}
		last := &runs[len(runs)-1]
		last.lines = append(last.lines, serverLine{at, line})
	}
	return runs
}

func (r serverRun) first() time.Time { return r.lines[0].at }
func (r serverRun) last() time.Time  { return r.lines[len(r.lines)-1].at }

// between returns the time from the first line with one text to the first with another; ok: the server has logged both.
func (r serverRun) between(from, to string) (took time.Duration, ok bool) {
	find := func(text string) int {
		return slices.IndexFunc(r.lines, func(l serverLine) bool { return strings.Contains(l.text, text) })
	}
	i, j := find(from), find(to)
	if i < 0 || j < 0 {
		return 0, false
	}
	return r.lines[j].at.Sub(r.lines[i].at), true
}

// oneAfterTheOther fails the test if a server has logged anything after the next one had started.
func oneAfterTheOther(tb testing.TB, runs []serverRun) {
	tb.Helper()
	slices.SortFunc(runs, func(a, b serverRun) int { return a.first().Compare(b.first()) })
	for i := 1; i < len(runs); i++ {
		if earlier, next := runs[i-1], runs[i]; earlier.last().After(next.first()) {
			tb.Errorf("the server on %s started at %s, and that on %s logged until %s", next.host, clock(next.first()), earlier.host, clock(earlier.last()))
		}
	}
}
