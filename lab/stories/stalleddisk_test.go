package stories_test

import (
	"bufio"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// writerOnDisk guards soleWriter, and a service that runs on every node. A reload writes to the state directory, so that no story has
// to wait for the daemon's own test of its disk.
const writerOnDisk = `global_defs {
    config_save_dir @DIR@/state
    startup_script "/bin/sh @DIR@/startup"
    startup_script_timeout 100
}
guard writer {
    protects VI_1
    start "/bin/sh @DIR@/writer"
    pid_file @DIR@/pid
}
guard everywhere {
    protects VI_1
    run_on always
    start "/usr/bin/flock @DIR@/everywhere sleep 1000"
    stop /bin/false
}
`

// freezeDisk makes all writes to the file system that is mounted at dir hang. It is thawed even if the test's process is killed.
func freezeDisk(t *testing.T, dir string) (thaw func()) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", `mountpoint -q "$0"; fsfreeze -f "$0"; echo; cat; fsfreeze -u "$0"`, dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	thaw = sync.OnceFunc(func() {
		_ = in.Close() // Wait has the result
		if err := cmd.Wait(); err != nil {
			t.Errorf("thaw %s: %v", dir, err)
		}
	})
	t.Cleanup(thaw)
	if _, err := bufio.NewReader(out).ReadByte(); err != nil {
		t.Fatalf("freeze %s: %v", dir, err)
	}
	return thaw
}

// daemonIDs begins a script in which $worker and $supervisor are the processes of the node with the run directory "run".
const daemonIDs = `worker=$(cat run/control.lock); supervisor=$(awk '/^PPid/ { print $2 }' /proc/$worker/status); `

// waitsForThaw prints something if a thread of $worker waits for a frozen file system.
const waitsForThaw = `grep -ls 'percpu_rwsem\|sb_start_write' /proc/$worker/task/*/wchan || true`

// diskSite is a cluster whose holder n1 has a disk of its own, and runs the guarded service.
type diskSite struct {
	*cluster.Cluster
	t *testing.T
}

func newDiskSite(t *testing.T, blocks string) diskSite {
	t.Helper()
	needs.Programs(t, "fsfreeze", "mkfs.ext4", "flock")
	s := diskSite{cluster.New(t, cluster.Config{Mode: arbiter.ModeQuorum, Blocks: writerOnDisk + blocks}), t}
	s.N1.GiveDisk()
	for _, node := range s.Nodes() {
		node.Write("writer", soleWriter, 0o644)
		node.Write("startup", "", 0o644)
	}
	s.Start()
	s.awaitService(s.N1)
	s.Await("n1 has seen the end of the start", func() bool {
		snapshot, answers := s.N1.Status()
		return answers && snapshot.Claims[0].Guards != "starting"
	})
	return s
}

// stall freezes n1's disk, and returns when its worker waits for it.
func (s diskSite) stall() (thaw func()) {
	s.t.Helper()
	return s.stallAt(s.N1.Path("state"))
}

// secondDisk returns where another disk is mounted. Only daemons that start later see it.
func secondDisk(t *testing.T) string {
	t.Helper()
	needs.Programs(t, "mkfs.ext4")
	host := cluster.NewNetwork(t, "10.95.0").Add("disk", 11)
	host.GiveDisk()
	return host.Path("state")
}

// stallAt is stall for the disk that is mounted at dir.
func (s diskSite) stallAt(dir string) (thaw func()) {
	s.t.Helper()
	thaw = freezeDisk(s.t, dir)
	s.N1.Must("node", "--reload")
	s.Await("the worker waits for its disk", func() bool { return s.N1.Shell(daemonIDs+waitsForThaw) != "" })
	return thaw
}

func (s diskSite) starts() string {
	text, _ := os.ReadFile(filepath.Join(s.Dir, "starts")) // there is none before the first start
	return string(text)
}

// awaitService waits until the service was last started on this node. It must never have run twice.
func (s diskSite) awaitService(on *cluster.Host) {
	s.t.Helper()
	s.Await("the service starts on "+on.Name, func() bool { return strings.HasSuffix(s.starts(), on.Name+"\n") })
	if strings.Contains(s.starts(), "twice") {
		s.t.Fatalf("the service has noted %q", s.starts())
	}
}

// locked reports whether a service holds the lock of this file of n1.
func (s diskSite) locked(file string) bool {
	return s.N1.Shell("flock -n "+file+" echo free || true") == ""
}

// expectUndisturbed watches for longer than a permission that n1 keeps the VIP, and that the service has only these starts.
func (s diskSite) expectUndisturbed(starts string) {
	s.t.Helper()
	s.Never(3500*time.Millisecond, "n1 loses the VIP or the service", func() bool {
		return !s.N1.Has(cluster.VIP) || !s.locked("../starts") || s.starts() != starts
	})
}

func (s diskSite) cleanUp() cluster.Answer {
	return s.N1.Solovip("node", "--clean-up", "-f", s.N1.Path(cluster.ConfFile))
}

// TestStalledDiskEndsTheService plays the rows of "When a process dies or hangs" in which the holder loses the VIP, while its disk
// hangs. The service ends before it starts on the other node, and the next worker waits for the disk.
func TestStalledDiskEndsTheService(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		fault     string
		cleanUp   bool // an operator runs it
		replaced  bool // another worker follows
		otherDisk bool // the state directory still answers; otherwise the node would refuse
	}{
		"worker killed":        {fault: "kill -KILL $worker", replaced: true},
		"worker panics":        {fault: "kill -ABRT $worker", replaced: true},
		"worker hangs":         {fault: "kill -STOP $worker", replaced: true},
		"live upgrade":         {fault: "kill -40 $supervisor", replaced: true, otherDisk: true},
		"files damaged":        {fault: "echo x | tee run/claims.json run/guard-writer.json; kill -KILL $worker", replaced: true},
		"configuration broken": {fault: "echo 'cluster {' >solovip.conf; kill -KILL $worker"},
		"supervisor killed":    {fault: "kill -KILL $supervisor"},
		"both killed":          {fault: "kill -KILL $worker $supervisor", cleanUp: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := ""
			if row.otherDisk {
				disk = secondDisk(t)
			}
			s := newDiskSite(t, "")
			disk = cmp.Or(disk, s.N1.Path("state"))
			s.N1.Shell("sed -i 's|config_save_dir .*|config_save_dir " + disk + "|' solovip.conf")
			thaw := s.stallAt(disk)
			worker := s.N1.Shell("cat run/control.lock")
			s.N1.Shell(daemonIDs + row.fault)
			if row.cleanUp {
				if answer := s.cleanUp(); answer.Code == 0 {
					t.Errorf("the clean-up succeeds before the worker is gone: %s", answer.Text)
				}
			}
			s.awaitService(s.N2)
			if !row.replaced {
				return
			}
			if !s.locked("everywhere") {
				t.Error("the service with run_on always was killed")
			}
			if s.N1.Shell("cat run/control.lock") != worker {
				t.Error("the next worker has not waited")
			}
			thaw()
			s.awaitService(s.N1)
		})
	}
}

// TestStalledDiskAndRepeatedDeaths kills the next worker in the same way.
func TestStalledDiskAndRepeatedDeaths(t *testing.T) {
	t.Parallel()
	s := newDiskSite(t, "")
	for range 2 {
		s.awaitService(s.N1)
		thaw := s.stall()
		s.N1.Shell(daemonIDs + "kill -KILL $worker")
		s.awaitService(s.N2)
		thaw()
	}
}

// TestStalledDiskReturnsDuringTheKill shows that the next worker waits for a kill that is under way.
func TestStalledDiskReturnsDuringTheKill(t *testing.T) {
	t.Parallel()
	s := newDiskSite(t, `guard slow {
		protects VI_1
		start /bin/true
		stop "/bin/sh -c 'cd @DIR@; if rm block; then sleep 100; fi'"
		kill_timeout 20
	}`)
	thaw := s.stall()
	worker := s.N1.Shell("cat run/control.lock")
	s.N1.Shell(daemonIDs + "touch block; kill -KILL $worker")
	s.Await("the kill begins", func() bool { return s.N1.Shell("test -e block || echo begun") != "" })
	thaw()
	s.Await("the next worker starts", func() bool { return s.N1.Shell("cat run/control.lock") != worker })
	s.Never(time.Second, "it cleans up", func() bool { return strings.Contains(s.N1.Log(), "the previous run ended without releasing") })
}

// TestStalledDiskSparesALivingDaemon plays the rows in which the holder keeps the VIP, and a clean-up beside it.
func TestStalledDiskSparesALivingDaemon(t *testing.T) {
	t.Parallel()
	s := newDiskSite(t, "")
	starts := s.starts()
	s.N1.Must("node", "--take-over")
	s.N1.Shell("rm -rf state/* || true; fallocate -l 1G state/filler || true")
	const server = "virtual_server " + cluster.VIP + " 80 {\nlb_algo rr\nlb_kind NAT\nprotocol TCP\nreal_server 127.0.0.1 81 {\n}\n}"
	s.N1.Shell("echo '" + server + "' >>solovip.conf") // only now: a host without IPVS would never have been ready
	s.stall()
	if answer := s.N1.Solovip("node", "--take-over"); !strings.Contains(answer.Text, "state directory is not responding") {
		t.Errorf("the live upgrade is not refused: %s", answer.Text)
	}
	s.N1.Shell(daemonIDs + "kill -KILL $(pgrep -P $supervisor -f 'worker lvs')")
	s.N1.Shell(daemonIDs + "rm solovip.conf; mkfifo solovip.conf; kill -HUP $supervisor")
	if answer := s.cleanUp(); !strings.Contains(answer.Text, "another solovip") {
		t.Errorf("the clean-up is not refused: %s", answer.Text)
	}
	s.expectUndisturbed(starts)
}

// TestStalledStartEndsTheService lets the start of the next program hang in a live upgrade, while it has the services.
func TestStalledStartEndsTheService(t *testing.T) {
	t.Parallel()
	s := newDiskSite(t, "")
	s.N1.Write("startup", "exec sleep 100", 0o644)
	s.N1.Shell(daemonIDs + "rm run/startup; kill -40 $supervisor")
	s.awaitService(s.N2)
}

// TestStalledDiskUnderSystemd plays the rows in which only the shipped unit can end a guarded unit.
func TestStalledDiskUnderSystemd(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]string{
		"both killed":      "kill -KILL $worker $supervisor",
		"both frozen":      "kill -STOP $worker $supervisor",
		"run file damaged": "echo x >run/guard-web.json; kill -KILL $worker",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			needs.Programs(t, "fsfreeze", "mkfs.ext4")
			host := cluster.NewNetwork(t, "10.95.0").Add("disk", 11)
			host.GiveDisk()
			host.Shell("ln -s /run/solovip run")
			s := bootSystemdWith(t, "global_defs {\nconfig_save_dir "+host.Path("state")+"\n}\n"+unitConf)
			shell := func(script string) string { return s.must("sh", "-ec", `cd "$0"; `+daemonIDs+script, host.Dir) }
			s.must("systemctl", "start", "solovip")
			s.awaitHeld(true)
			thaw := freezeDisk(t, host.Path("state"))
			s.must("systemctl", "reload", "solovip")
			s.b.await(30*time.Second, "the worker waits for its disk", func() bool { return shell(waitsForThaw) != "" })
			shell(fault)
			took := s.b.await(10*time.Second, "the guarded unit ends", func() bool {
				_, runs := s.holds()
				return !runs
			})
			t.Logf("the guarded unit has ended after %v", took.Round(time.Millisecond))
			thaw()
			s.awaitHeld(true)
		})
	}
}

// TestUnitLeavesTimeToStop shows that the unit's short TimeoutStopSec= cuts off neither a clean stop nor a clean-up.
func TestUnitLeavesTimeToStop(t *testing.T) {
	t.Parallel()
	const done = "/run/done" // each systemd has its own /run
	const slow = `"/bin/sh -c 'sleep 3; touch ` + done + `'"`
	for name, story := range map[string]struct{ conf, end string }{
		"clean stop": {"global_defs {\nshutdown_script " + slow + "\n}\n", "systemctl stop solovip"},
		"clean-up": {
			"guard slow {\nprotects VI_1\nstart /bin/true\nkill_timeout 10\nstop " + slow + "\n}\n",
			"systemctl kill --signal=KILL solovip; systemctl stop solovip",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := bootSystemdWith(t, story.conf+unitConf)
			s.must("systemctl", "start", "solovip")
			s.awaitHeld(true)
			s.must("rm", "-f", done)
			s.must("sh", "-c", story.end)
			s.must("test", "-e", done)
		})
	}
}
