package guard

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
)

// A daemon with a pid file is asked to stop, and a process that it has put into another process group is killed.
func TestADaemonGetsItsSignals(t *testing.T) {
	p := newPlace(t)
	check(t, os.WriteFile(p.path("daemon"), []byte(`cd "$1"; trap 'touch asked; exit' TERM
setsid sh -c 'trap "" TERM; echo $$ >apart; exec sleep 1000' &
echo $$ >pid; while :; do sleep 0.05; done`), 0o600))
	p.cgroups = hasCgroups(t)
	g := p.guard(Config{Start: sh("setsid sh %s %s &", p.path("daemon"), p.dir), PIDFile: p.path("pid"), StopTimeout: 2 * time.Second})
	check(t, g.Start(t.Context(), nil))
	apart := p.pid("apart")
	check(t, g.Stop(t.Context()))
	if !p.exists("asked") {
		t.Error("the daemon has got no SIGTERM")
	}
	if !p.cgroups {
		killed(t, apart) // nothing has led to it
	} else if alive(apart) {
		t.Error("the other process lives")
	}
}

// withoutDescriptors calls f while this process can open no file.
func withoutDescriptors(t *testing.T, f func()) {
	t.Helper()
	var limit unix.Rlimit
	check(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	check(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
	defer func() { check(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)) }()
	f()
}

// While nothing can be read, no process has ended and no service is stopped.
func TestAnErrorIsNoEnd(t *testing.T) {
	p := newPlace(t)
	byHand := stranger(t, "exec sleep 1000")
	check(t, os.WriteFile(p.path("pid"), []byte(strconv.Itoa(byHand.pid)+"\n"), 0o600))
	check(t, os.WriteFile(p.path("other"), nil, 0o600))
	g := p.guard(Config{Start: sh("true"), PIDFile: p.path("other")})
	wantState(t, g, Stopped)
	withoutDescriptors(t, func() {
		wantState(t, g, Unknown)
		if byHand.ended() {
			t.Error("the process has ended")
		}
		if _, _, err := readPIDFile(p.path("pid")); !errors.Is(err, errUnreadable) {
			t.Errorf("pid file: %v", err)
		}
		if _, err := markIn(byHand.pid, "x"); err == nil {
			t.Error("the process has no mark")
		}
		if err := (&record{Name: "web"}).seekCgroup("x"); err == nil {
			t.Error("there is no control group")
		}
	})
	wantState(t, g, Stopped)
}

// The first thread of a process is a zombie as soon as it has ended, though other threads may still write.
func TestAProcessLivesAsLongAsAnyThread(t *testing.T) {
	got, err := parseStat("12 (db) Z 1 12 12 0 -1 4194560 1 1 1 1 1 1 1 1 20 0 3 0 78 1 1\n")
	if err != nil || got.dead {
		t.Errorf("%+v, %v", got, err)
	}
}

// Without a run file, a daemon that has overwritten its environment is found and killed by its control group alone.
func TestControlGroupAloneLeadsToADaemon(t *testing.T) {
	p := newPlace(t)
	if p.cgroups = hasCgroups(t); !p.cgroups {
		t.Skip("needs control groups")
	}
	cfg := Config{Start: sh(`exec env -i PATH="$PATH" sh -c '`+stays+`'`, p.path("pid"))}
	check(t, p.guard(cfg).Start(t.Context(), nil))
	pid := p.pid("pid")
	check(t, os.Remove(p.path("guard-web.json")))
	next := p.guard(cfg)
	wantState(t, next, Running)
	check(t, next.Kill(t.Context()))
	await.That(t, "it ends", func() bool { return !alive(pid) })
}

// A group is empty only if the kernel says so of all of it.
func TestControlGroupThatCannotBeSeen(t *testing.T) {
	dir := t.TempDir()
	for _, sub := range []string{"a-removed", "b"} {
		check(t, os.Mkdir(filepath.Join(dir, sub), 0o700))
	}
	write := func(file, text string) { check(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600)) }
	write("cgroup.procs", "")
	write("b/cgroup.procs", "77\n")
	if pids, err := cgroup(dir).pids(); err != nil || !slices.Equal(pids, []int{77}) {
		t.Errorf("beside a group that is being removed: %v, %v", pids, err)
	}
	write("b/cgroup.procs", "0\n")
	_, _, err := (&family{group: cgroup(dir)}).look()
	wantError(t, err, "a different PID namespace")

	// What can be seen is killed all the same.
	leader := stranger(t, "exec sleep 1000")
	f := &family{leader: leader.pid, ticks: leader.ticks, known: map[int]uint64{}, group: cgroup(filepath.Join(dir, "none"))}
	wantError(t, f.kill(), "is not mounted")
	if alive(leader.pid) {
		t.Error("the session lives")
	}
}

// If a service gets no control group, the log says once what to do.
func TestControlGroupIsMissedAloud(t *testing.T) {
	p := newPlace(t)
	p.cgroups = true
	c := p.guard(Config{Start: sh("true")}).driver.(*commands)
	const noSuchProcess = 1 << 30
	for range 2 {
		if g := c.contain(&record{Name: "web", Mark: markOf(c.file) + "x"}, noSuchProcess); g != "" {
			t.Errorf("it has got %s", g)
		}
	}
	if said := p.said.String(); strings.Count(said, "level=WARN") != 1 || !strings.Contains(said, ControlGroupRemedy) {
		t.Errorf("the log has:\n%s", said)
	}
}

func TestControlGroupsOfHosts(t *testing.T) {
	const (
		v2      = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
		unified = "31 30 0:27 / /sys/fs/cgroup/unified rw shared:5 - cgroup2 cgroup2 rw\n"
		systemd = "32 30 0:28 / /sys/fs/cgroup/systemd rw shared:6 - cgroup cgroup rw,xattr,name=systemd\n"
		memory  = "33 30 0:29 / /sys/fs/cgroup/memory rw shared:7 - cgroup cgroup rw,memory\n"
		docker  = "34 30 0:28 /docker/1a /sys/fs/cgroup/systemd rw - cgroup cgroup rw,name=systemd\n"
	)
	for name, tt := range map[string]struct{ groups, mounts, want string }{
		"version 2":       {"0::/s.service\n", v2, "/sys/fs/cgroup/s.service"},
		"both":            {"1:name=systemd:/s\n0::/s\n", systemd + unified, "/sys/fs/cgroup/unified/s /sys/fs/cgroup/systemd/s"},
		"RHEL 8":          {"4:memory:/m\n1:name=systemd:/s\n", memory + systemd, "/sys/fs/cgroup/systemd/s"},
		"a container":     {"1:name=systemd:/docker/1a/s\n0::/docker/1a\n", docker, "/sys/fs/cgroup/systemd/s"},
		"another's part":  {"1:name=systemd:/docker/2b\n", docker, ""},
		"outside of view": {"0::/../s\n", v2, ""},
		"only limits":     {"4:memory:/m\n0::/\n", memory, ""},
	} {
		if got := strings.Join(cgroupDirs(tt.groups, tt.mounts), " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func FuzzCgroupDirs(f *testing.F) {
	f.Add("1:name=systemd:/s\n0::/s\n", "32 30 0:28 / /sys/fs/cgroup/systemd rw - cgroup cgroup rw,name=systemd\n")
	f.Fuzz(func(t *testing.T, groups, mounts string) {
		if dirs := cgroupDirs(groups, mounts); len(dirs) > strings.Count(mounts, "cgroup") {
			t.Errorf("more directories than mounts: %q", dirs)
		}
	})
}
