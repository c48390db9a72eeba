package guard

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/deadfs"
)

// TestMain also implements the daemon that the tests below kill: it starts one guard according to its
// environment, and keeps running.
func TestMain(m *testing.M) {
	dir := os.Getenv("GUARD_TEST_DAEMON")
	if dir == "" {
		if err := filterCalls(os.Getenv(kernelEnv)); err != nil {
			panic(err)
		}
		os.Exit(m.Run())
	}
	cfg := Config{Name: "web", RunDir: dir, StopTimeout: 500 * time.Millisecond}
	if err := json.Unmarshal([]byte(os.Getenv("GUARD_TEST_COMMANDS")), &cfg.Start.Args); err != nil {
		panic(err)
	}
	g, err := New(cfg)
	if err == nil {
		err = g.Start(context.Background(), []string{"TOKEN=9"})
	}
	if err == nil && os.Getenv("GUARD_TEST_LINGER") != "" {
		err = Linger(dir)
	}
	fmt.Println("started", err)
	select {}
}

// crash starts a service from a separate daemon process, and kills that daemon.
func (p *place) crash(start Command) {
	p.t.Helper()
	args, err := json.Marshal(start.Args)
	check(p.t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "GUARD_TEST_DAEMON="+p.dir, "GUARD_TEST_COMMANDS="+string(args))
	out, err := cmd.StdoutPipe()
	check(p.t, err)
	check(p.t, cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil || line != "started <nil>\n" {
		p.t.Errorf("the daemon says %q, %v", line, err)
	}
	check(p.t, cmd.Process.Kill())
	_ = cmd.Wait()
}

// After the daemon was killed, its successor finds the service, is notified when it ends, and can stop it.
func TestASuccessorTakesOver(t *testing.T) {
	p := newPlace(t)
	start := sh(stays, p.path("pid"))
	p.crash(start)
	pid := p.pid("pid")
	ended := make(chan error, 1)
	g := p.guard(Config{Start: start, Exited: func(err error) { ended <- err }})
	wantState(t, g, Running)
	check(t, g.Start(t.Context(), nil))
	check(t, syscall.Kill(pid, syscall.SIGKILL))
	select {
	case <-ended: //nolint:errcheck // only the end itself matters
	case <-time.After(await.Patience):
		t.Fatal("nobody was told of the end")
	}

	check(t, os.Remove(p.path("pid")))
	p.crash(start)
	pid = p.pid("pid")
	g = p.guard(Config{Start: start})
	check(t, g.Stop(t.Context()))
	if alive(pid) || p.exists("guard-web.json") {
		t.Errorf("process there %v, run file there %v", alive(pid), p.exists("guard-web.json"))
	}
}

// Adopt works without a configuration, from the run file alone. Here the leader is dead, but a process that
// it has forked is still running.
func TestAdoptStopsWhatIsLeft(t *testing.T) {
	p := newPlace(t)
	p.crash(sh(`sleep 1000 & echo $! > %s; echo $$ > %s; wait`, p.path("child"), p.path("pid")))
	check(t, syscall.Kill(p.pid("pid"), syscall.SIGKILL))
	await.That(t, "the leader is dead", func() bool { return !alive(p.pid("pid")) })
	check(t, os.WriteFile(p.path("guard-old.json"), []byte(`{"name":"old","start":["true"],"boot":"another"}`), 0o600))
	guards, err := Adopt(p.dir, nil, nil, nil)
	check(t, err)
	if len(guards) != 1 || guards[0].Name() != "web" || p.exists("guard-old.json") {
		t.Fatalf("adopted %d; the file of another boot is there: %v", len(guards), p.exists("guard-old.json"))
	}
	defer guards[0].Close()
	wantState(t, guards[0], Running)
	check(t, guards[0].Stop(t.Context()))
	if alive(p.pid("child")) || p.exists("guard-web.json") {
		t.Errorf("process there %v, run file there %v", alive(p.pid("child")), p.exists("guard-web.json"))
	}
	if guards, err := Adopt(p.dir, nil, nil, nil); len(guards) != 0 || err != nil {
		t.Errorf("adopted again: %v, %v", guards, err)
	}
}

// stranger starts a session that has nothing to do with the guard, and returns its leader.
func stranger(t *testing.T, script string) process {
	t.Helper()
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	check(t, cmd.Start())
	pid := cmd.Process.Pid
	await.That(t, "it has a session of its own", func() bool {
		p, err := stat(pid)
		return await.Seen(t, err) == nil && await.Seen(t, p.session) == pid
	})
	p, err := stat(pid)
	check(t, err)
	t.Cleanup(func() {
		_ = syscall.Kill(-pid, syscall.SIGKILL)
		_ = cmd.Wait()
	})
	return p
}

func (p *place) record(r record) {
	p.t.Helper()
	boot, err := bootID()
	check(p.t, err)
	r.Name, r.Start, r.Boot, r.Phase = "web", []string{"true"}, boot, phaseForeground
	check(p.t, r.save(p.path("guard-web.json")))
}

func TestARecycledProcessIDIsNotKilled(t *testing.T) {
	p := newPlace(t)
	other := stranger(t, "exec sleep 1000")
	p.record(record{PID: other.pid, Ticks: other.ticks - 100, Mark: "x"})
	g := p.guard(Config{Start: sh("true")})
	wantState(t, g, Stopped)
	check(t, g.Kill(t.Context()))
	if !alive(other.pid) {
		t.Error("a stranger was killed")
	}
}

// If the leader of a session is dead and its members do not have the mark, the session may belong to the
// service or to somebody else. It is neither killed nor treated as stopped.
func TestADoubtfulSessionMakesTheStateUnknown(t *testing.T) {
	p := newPlace(t)
	leader := stranger(t, fmt.Sprintf("sleep 1000 & echo $! > %s; wait", p.path("member")))
	member := p.pid("member")
	p.record(record{PID: leader.pid, Ticks: leader.ticks, Mark: "x"})
	check(t, syscall.Kill(leader.pid, syscall.SIGKILL))
	var status syscall.WaitStatus
	_, err := syscall.Wait4(leader.pid, &status, 0, nil)
	check(t, err)
	g := p.guard(Config{Start: sh("true")})
	wantState(t, g, Unknown)
	wantError(t, g.Kill(t.Context()), "process "+strconv.Itoa(member)+" may belong to the service")
	if !alive(member) {
		t.Error("a stranger was killed")
	}
}

// damages are ways in which a file can be damaged.
func damages(t *testing.T) map[string]func(path string) {
	t.Helper()
	write := func(text string) func(string) {
		return func(path string) { check(t, os.WriteFile(path, []byte(text), 0o600)) }
	}
	return map[string]func(string){
		"empty": write(""), "truncated": write(`{"name": "we`), "garbage": write("\x00\x01"), "null": write("null"), "hollow": write("{}"),
		"newer":       write(`{"version": 2, "services": [{"name": "web"}]}`),
		"missing":     func(path string) { check(t, os.Remove(path)) },
		"a directory": func(path string) { check(t, os.Remove(path)); check(t, os.MkdirAll(path+"/full", 0o700)) },
		"a pipe":      func(path string) { check(t, os.Remove(path)); check(t, syscall.Mkfifo(path, 0o600)) },
	}
}

// A damaged or missing run file does not prevent the service from being stopped, with or without the
// configuration. A guard of the same name that belongs to another daemon on this host is not affected.
func TestDamagedRunFile(t *testing.T) {
	for what, damage := range damages(t) {
		for _, by := range []string{"successor", "configuration"} {
			for _, cgroups := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, %s, cgroups %t", what, by, cgroups), func(t *testing.T) {
					t.Parallel()
					p, other := newPlace(t), newPlace(t)
					p.cgroups, other.cgroups = cgroups, cgroups
					cfg := func(p *place) Config { return Config{Start: sh(stays, p.path("pid"))} }
					theirs := other.guard(cfg(other))
					check(t, theirs.Start(t.Context(), nil))
					first := p.guard(cfg(p))
					check(t, first.Start(t.Context(), nil))
					pid := p.pid("pid")
					damage(p.path("guard-web.json"))
					switch by {
					case "successor":
						left, err := Adopt(p.dir, []string{"web"}, nil, nil)
						check(t, err)
						if len(left) != 1 {
							t.Fatalf("%d guards are adopted", len(left))
						}
						check(t, left[0].Kill(t.Context()))
						left[0].Close()
					case "configuration":
						next := p.guard(cfg(p))
						wantState(t, next, Running)
						check(t, next.Stop(t.Context()))
					}
					if alive(pid) || !alive(other.pid("pid")) {
						t.Errorf("it runs: %t, the other daemon's: %t", alive(pid), alive(other.pid("pid")))
					}
					if what != "missing" && !p.exists("guard-web.json.damaged") {
						t.Error("the damaged file is gone")
					}
				})
			}
		}
	}
}

// If the service's user replaces the pid file, the service can still be verified to be
// stopped, and no other process is killed.
func TestSwappedPIDFile(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	write := func(text string) func(string) {
		return func(path string) {
			check(t, os.WriteFile(path, []byte(text), 0o600))
			check(t, os.Chown(path, 65534, 65534))
		}
	}
	for what, swap := range map[string]func(string){
		"process 1": write("1"), "itself": write(strconv.Itoa(os.Getpid())), "empty": write(""), "garbage": write("\xff"),
		"a stranger":  func(path string) { write(strconv.Itoa(stranger(t, "exec sleep 1000").pid) + "\n")(path) },
		"a directory": func(path string) { check(t, os.Mkdir(path, 0o700)) },
		"a pipe":      func(path string) { check(t, syscall.Mkfifo(path, 0o600)) },
		"a link":      func(path string) { check(t, os.Symlink("/dev/zero", path)) },
	} {
		for _, end := range []string{"stop", "kill", "successor"} {
			t.Run(what+", "+end, func(t *testing.T) {
				t.Parallel()
				p := newPlace(t)
				p.cgroups = end != "stop"
				g := p.guard(Config{Start: sh(daemon, p.path("pid")), PIDFile: p.path("pid")})
				check(t, g.Start(t.Context(), nil))
				pid := p.pid("pid")
				check(t, os.Remove(p.path("pid")))
				swap(p.path("pid"))
				wantState(t, g, Running)
				g = p.end(g, end)
				wantState(t, g, Stopped)
				if alive(pid) {
					t.Error("the service runs")
				}
				if what == "a stranger" {
					if named := p.pid("pid"); !alive(named) {
						t.Error("the process that it named was killed")
					}
				}
			})
		}
	}
}

// When the start command begins, the run file exists and contains its process ID.
func TestTheRunFileIsThereBeforeTheStart(t *testing.T) {
	p := newPlace(t)
	g := p.guard(Config{Start: sh(`grep -q "\"pid\": $$," %s/guard-web.json && exec sleep 1000`, p.dir)})
	check(t, g.Start(t.Context(), nil))
	wantState(t, g, Running)
	r, err := loadRecord(p.path("guard-web.json"))
	check(t, err)
	if r.Phase != phaseForeground {
		t.Errorf("the phase is %q", r.Phase)
	}
	info, err := os.Stat(p.path("guard-web.json"))
	check(t, err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("others may read it: %v", info.Mode())
	}
}

// If the daemon dies before the run file is written, nothing was started.
func TestAStartThatIsNotCommittedHasNoEffect(t *testing.T) {
	p := newPlace(t)
	log := newOutput(p.guard(Config{Start: sh("true")}).driver.(*commands).cfg.Logger)
	defer log.close()
	follow := func(r *os.File) { log.follow(r, "start", 0) }
	var pid int
	_, err := startGated(t.Context(), sh("touch %s", p.path("effect")).Args, os.Environ(), "", follow, func(p int) error {
		pid = p
		return context.Canceled
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	await.That(t, "the shell ends", func() bool { return !alive(pid) })
	if p.exists("effect") {
		t.Error("it was started")
	}
}

func TestOutputIsBounded(t *testing.T) {
	p := newPlace(t)
	g := p.guard(Config{Start: sh(`echo hello; echo world >&2; exec sleep 1000`)})
	check(t, g.Start(t.Context(), nil))
	await.That(t, "both lines are in the log", func() bool {
		said := await.Seen(t, p.said.String())
		return strings.Contains(said, "line=hello") && strings.Contains(said, "line=world")
	})

	now := time.Unix(0, 0)
	var got []string
	in := strings.Repeat("x", 5000) + "\nshort\xff\r\n" + strings.Repeat("many\n", 1000) + "tail"
	copyLines(strings.NewReader(in), func(line string, dropped int) {
		got = append(got, fmt.Sprintf("%.8s/%d/%d", line, len(line), dropped))
		now = now.Add(time.Millisecond)
	}, func() time.Time { return now })
	if len(got) != linesPerPeriod || got[0] != "xxxxxxxx/1024/0" || got[1] != "short?/6/0" || got[2] != "many/4/0" {
		t.Errorf("%d lines: %q", len(got), got[:3])
	}
	got, now = nil, time.Unix(0, 0)
	copyLines(strings.NewReader(strings.Repeat("a\n", linesPerPeriod+60)), func(line string, dropped int) {
		got = append(got, line+"/"+strconv.Itoa(dropped))
	}, func() time.Time { now = now.Add(linePeriod / (linesPerPeriod + 50)); return now })
	if last := got[linesPerPeriod]; last != "a/50" {
		t.Errorf("the first line of the next period is %q", last)
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add("1 (sh) S 0 1 1 0 -1 4194560 1 1 1 1 1 1 1 1 20 0 1 0 77 1 1")
	f.Add("12 (a) b) Z 0 1 2 0 -1 4194560 1 1 1 1 1 1 1 1 20 0 1 0 78 1 1")
	f.Add("12 (a")
	f.Fuzz(func(_ *testing.T, s string) { _, _ = parseStat(s) })
}

func TestParseStat(t *testing.T) {
	got, err := parseStat("12 (a) Z (b) Z 1 34 56 0 -1 4194560 1 1 1 1 1 1 1 1 20 0 1 0 78 1 1\n")
	check(t, err)
	if want := (process{pid: 12, parent: 1, group: 34, session: 56, ticks: 78, dead: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, bad := range []string{"", "1", "1 (a)", "1 )(", "x (a) S 0 1 1 0 -1 0 1 1 1 1 1 1 1 1 20 0 1 0 77 1"} {
		if _, err := parseStat(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

// A service that writes to its standard output survives a take-over, and the successor logs what it has written meanwhile.
func TestOutputOutlastsTheDaemon(t *testing.T) {
	t.Setenv("GUARD_TEST_LINGER", "1")
	p := newPlace(t)
	start := sh("until [ -e %s ]; do sleep 0.01; done; echo in between && touch %s; exec sleep 1000", p.path("alone"), p.path("said"))
	p.crash(start)
	check(t, os.WriteFile(p.path("alone"), nil, 0o600))
	await.That(t, "the service has written", func() bool { return p.exists("said") })
	g := p.guard(Config{Start: start})
	await.That(t, "the line is logged", func() bool { return strings.Contains(await.Seen(t, p.said.String()), "in between") })
	check(t, g.Stop(t.Context()))
	if p.exists("guard-web.out") {
		t.Error("the pipe is left")
	}
}

// A service is stopped although its pid file is on a file system that has stopped answering.
func TestPIDFileDoesNotAnswer(t *testing.T) {
	p := newPlace(t)
	dir := p.path("disk")
	check(t, os.Mkdir(dir, 0o755))
	g := p.guard(Config{Start: sh("echo $$ >%s; echo $$ >%s/pid; exec sleep 1000", p.path("pid"), dir), PIDFile: dir + "/pid"})
	check(t, g.Start(t.Context(), nil))
	pid := p.pid("pid")
	check(t, errors.Join(os.RemoveAll(dir), os.Symlink(deadfs.Mount(t), dir)))
	stopped := make(chan error, 1)
	go func() { stopped <- g.Stop(context.Background()) }()
	await.That(t, "the stop ends", func() bool { return len(stopped) > 0 })
	if err := <-stopped; err != nil || alive(pid) {
		t.Errorf("it runs: %t, %v", alive(pid), err)
	}
}

// A service that is left without a successor gets an error when it writes. It does not block when the pipe is full.
func TestOutputWithoutADaemon(t *testing.T) {
	p := newPlace(t)
	p.crash(sh("until [ -e %s ]; do sleep 0.01; done; head -c 1000000 /dev/zero; touch %s", p.path("alone"), p.path("done")))
	check(t, os.WriteFile(p.path("alone"), nil, 0o600))
	await.That(t, "the service goes on", func() bool { return p.exists("done") })
}
