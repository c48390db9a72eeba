package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// killSite is a cluster whose holder n1 runs under systemd, with the shipped unit. Its service ignores SIGTERM, so only a kill ends it.
type killSite struct {
	diskSite
	pid1    *systemd
	program string // n1's own copy
	disk    string // the mount that a row stalls; empty: it stalls none
}

// manyProcesses returns when there are 3000 more entries in /proc. They are children that nobody reaps, so they cost no memory.
const manyProcesses = `{ perl -e 'fork or exit for 1..3000; close STDOUT; sleep' 2>/dev/null & } | cat`

func newKillSite(t *testing.T, row killRow) *killSite {
	t.Helper()
	needs.Programs(t, "fsfreeze", "mkfs.ext4", "flock", "strace", "perl")
	s := &killSite{diskSite: diskSite{cluster.New(t, cluster.Config{Mode: arbiter.ModeLease}), t}}
	s.configure(row)
	switch row.trouble {
	case stateStalled:
		s.N1.GiveDisk()
		s.disk = s.N1.Path("state")
	case runDirStalled:
		s.disk = secondDisk(t)
		s.N1.Shell("ln -s " + s.disk + " run")
	case hostFine, programStalled, hostStarved, systemdReloads, upgradeStalls, upgradeSpawned, upgradeAdopts:
	}
	s.bootHolder()
	if row.trouble == hostStarved {
		s.pid1.must("sh", "-c", manyProcesses)
	}
	s.W1.StartWitness()
	s.pid1.must("systemctl", "start", "solovip")
	s.AwaitHolder(s.N1) // otherwise n2 may be faster, and could never hand over, because its service ignores a clean stop
	s.N2.StartNode()
	s.Await("the service runs on n1, and n2 could take over", func() bool {
		snapshot, answers := s.N1.Status()
		ready := answers && snapshot.Failover != nil && snapshot.Failover.Ready
		return ready && snapshot.Claims[0].Guards == "running" && strings.HasSuffix(s.starts(), "n1\n")
	})
	if strings.Contains(s.starts(), "twice") {
		t.Fatalf("before the failure the service has noted %q", s.starts())
	}
	s.N1.Shell(": >../starts")
	return s
}

// volumeScript stands for a mount: it leaves no process, and is in use until its stop has finished.
const volumeScript = `case $1 in
start) touch @DIR@/../mounted; echo n1 >>@DIR@/../starts ;;
stop) if [ -e @DIR@/../mounted ]; then sleep 2.5; rm -f @DIR@/../mounted; fi ;;
status) test -e @DIR@/../mounted ;;
esac
`

const (
	volume       = "/bin/sh @DIR@/volume "
	noticeVolume = "if [ -e @DIR@/../mounted ]; then echo 'it is in use twice' >>@DIR@/../starts; fi\n"
)

// configure adds the timing and the guard to the files. n2 has no systemd, and always runs the service by a command.
func (s *killSite) configure(row killRow) {
	s.t.Helper()
	for _, node := range s.Nodes() {
		service := "start \"/bin/sh @DIR@/writer\"\npid_file @DIR@/pid"
		switch {
		case node != s.N1: // its own guard never makes it wait for a stop command, so it has to go by what n1 reports
		case row.mount && row.unit:
			service = fmt.Sprintf("systemd volume.service\nstatus %q\nkill_timeout 3", volume+"status")
		case row.mount:
			service = fmt.Sprintf("start %q\nstop %q\nstatus %q\nkill_timeout 3", volume+"start", volume+"stop", volume+"status")
		case row.unit:
			service = "systemd writer.service"
		}
		conf := textOf(s.t, node.Path(cluster.ConfFile))
		if row.fast && !strings.Contains(service, "kill_timeout") {
			service += "\nkill_timeout 0.5"
		}
		if row.fast {
			conf = strings.Replace(conf, "witness {", "witness {\ntiming fast", 1)
			conf = strings.Replace(conf, "interface eth0", "interface eth0\nversion 3\nadvert_int 0.1", 1)
		}
		const more = "global_defs {\nconfig_save_dir @DIR@/state\nstartup_script \"/bin/sh @DIR@/startup\"\n}\n" +
			"fencing {\nclear_after 1\n}\nguard writer {\nprotects VI_1\n%s\n}\n"
		node.Write(cluster.ConfFile, conf+fmt.Sprintf(more, service), 0o644)
		node.Write("writer", "trap '' TERM\n"+noticeVolume+soleWriter, 0o644)
		node.Write("volume", volumeScript, 0o644)
		node.Write("startup", "", 0o644)
	}
}

// bootHolder starts a systemd in n1's network namespace.
func (s *killSite) bootHolder() {
	s.t.Helper()
	built, err := binary()
	if err != nil {
		s.t.Fatal(err)
	}
	s.program = s.N1.Path("solovip")
	s.N1.Shell("mkdir units; cp " + built + " solovip")
	unit := shippedUnit(s.t, s.program, s.N1.Path(cluster.ConfFile), s.N1.Path("state"))
	unit = strings.ReplaceAll(unit, s.program+" node ", s.program+" node --run-dir @DIR@/run ")
	unit = strings.Replace(unit, "Restart=on-failure", "Restart=no", 1) // or n1 might take the VIP back before n2 has started the service
	s.N1.Write("units/solovip.service", strings.Replace(unit, "[Service]\n", "[Service]\nStandardOutput=append:@DIR@/log\n", 1), 0o644)
	s.N1.Write("units/lab.target", "[Unit]\nDefaultDependencies=no\n", 0o644)
	s.N1.Write("units/writer.service", "[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/sh @DIR@/writer\n", 0o644)
	s.N1.Write("units/volume.service", "[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"+
		"ExecStart="+volume+"start\nExecStop="+volume+"stop\n", 0o644)
	s.N1.Write("boot", "set -e\nmount --make-rprivate /\n"+startSystemd, 0o644)
	enter := fmt.Sprintf(`exec nsenter --net=/run/netns/%s sh %s "$1"`, s.Namespace("n1"), s.N1.Path("boot"))
	s.pid1 = boot(s.t, enter, s.N1.Path("units"))
	s.t.Cleanup(func() {
		if s.t.Failed() {
			s.t.Logf("log of n1:\n%s", s.N1.Log())
		}
	})
}

// shell runs a script in n1's directory and beside its systemd, with the variables of daemonIDs.
func (s *killSite) shell(script string) string {
	s.t.Helper()
	return s.pid1.must("sh", "-ec", `cd "$0"; `+daemonIDs+script, s.N1.Dir)
}

// play brings n1's host into the row's trouble, which lasts until the test ends, and then lets the holder fail.
func (s *killSite) play(row killRow) {
	s.t.Helper()
	switch row.trouble {
	case hostFine:
	case upgradeStalls, upgradeSpawned, upgradeAdopts:
		s.failInUpgrade(row)
		return
	case stateStalled:
		freezeDisk(s.t, s.disk)
		s.shell("kill -HUP $supervisor") // the reload saves the configuration
		s.Await("the worker waits for its disk", func() bool { return s.shell(waitsForThaw) != "" })
	case runDirStalled:
		freezeDisk(s.t, s.disk)
	case programStalled:
		stallOpens(s.t, s.program)
	case hostStarved:
		s.starve()
	case systemdReloads:
		s.shell("while systemctl daemon-reload; do sleep 0.1; done >/dev/null 2>&1 &")
	}
	s.fail(row.failure)
}

// stallOpens makes each attempt to open or execute a file hang. A frozen file system would still let it be read.
// It returns the descriptor on which the attempts arrive.
func stallOpens(t *testing.T, file string) int {
	t.Helper()
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_CONTENT|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY)
	if err != nil {
		t.Skipf("needs fanotify with permission events: %v", err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) }) // this lets the waiting processes go on
	if err := unix.FanotifyMark(fd, unix.FAN_MARK_ADD, unix.FAN_OPEN_PERM, unix.AT_FDCWD, file); err != nil {
		t.Skipf("needs fanotify with permission events: %v", err)
	}
	return fd
}

// starve leaves all processes of n1 together 5 % of a core.
func (s *killSite) starve() {
	s.t.Helper()
	const quota = "5000" // microseconds in each 100 ms
	if _, err := os.Stat("/sys/fs/cgroup/cpu/cpu.cfs_quota_us"); err != nil {
		// With cgroups of version 2 a process is in one cgroup only, so the limit is set on the cgroup that systemd was started in.
		limit := fmt.Sprintf("/proc/%d/root/sys/fs/cgroup/cpu.max", s.pid1.pid)
		if err := os.WriteFile(limit, []byte(quota), 0o600); err != nil {
			s.t.Skipf("needs the cgroup controller cpu: %v", err)
		}
		return
	}
	group := filepath.Join("/sys/fs/cgroup/cpu", s.Namespace("n1"))
	const script = `mkdir "$0"; echo $1 >"$0/cpu.cfs_quota_us"; for p in $(ip netns pids $2); do echo $p >"$0/cgroup.procs" || :; done`
	s.pid1.b.run("sh", "-ec", script, group, quota, s.Namespace("n1"))
	s.t.Cleanup(func() {
		s.Await("the cgroup for the quota is removed", func() bool {
			s.pid1.b.run("sh", "-c", `for p in $(cat "$0/cgroup.procs"); do echo $p >"$0/../cgroup.procs"; done; true`, group)
			return os.Remove(group) == nil
		})
	})
}

// holdSupervisor keeps the supervisor from ending when it is killed, as a thread that waits for a disk does. A tracer that is stopped
// has that effect.
const holdSupervisor = `strace -qq -e trace=none -p $supervisor >/dev/null 2>&1 &
until grep -q '^TracerPid:.[1-9]' /proc/$supervisor/status; do sleep 0.01; done
kill -STOP $!
`

// failureScripts let the processes $worker and $supervisor fail.
var failureScripts = map[holderFailure]string{
	cutThenHangs:     "sleep 2; kill -STOP $worker",
	workerKilled:     "kill -KILL $worker",
	workerHangs:      "kill -STOP $worker",
	supervisorKilled: "kill -KILL $supervisor",
	supervisorStuck:  holdSupervisor + "kill -KILL $supervisor",
	bothFrozen:       "kill -STOP $worker $supervisor",
}

func (s *killSite) fail(failure holderFailure) {
	s.t.Helper()
	if failure == holderCutOff || failure == cutThenHangs {
		s.pid1.b.run("ip", "-n", s.Namespace("sw"), "link", "set", "pn1", "nomaster")
	}
	if failure != holderCutOff {
		s.shell(failureScripts[failure])
	}
}
