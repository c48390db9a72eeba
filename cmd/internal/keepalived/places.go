package keepalived

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/launch"
)

// Places holds the paths of one daemon's pid files and directories.
type Places struct {
	PID, VRRPPID, CheckersPID string
	RunDir, StateDir          string
}

const defaultPID = "/run/keepalived.pid"

// PlacesOf returns the paths for a daemon that is started as keepalived. named has the paths from the command line, which take precedence.
// o has the settings of the configuration that affect the paths, and own is the directory of solovip's configuration.
//
// A host may run several keepalived daemons, which differ in their pid files. So each daemon gets a run directory and a state directory
// that are named after its pid file. Two kinds of daemon use the directories of `solovip node` instead, where solovip's commands find them.
// One is the daemon with the default pid file. The other is a daemon whose cluster block is in the directory own: that block makes the host
// a member of a cluster, and a host can be a member only once.
func PlacesOf(named Places, o config.Outline, own string) Places {
	dir, suffix := "/run", ".pid"
	if o.Instance != "" {
		suffix = "_" + strings.ReplaceAll(o.Instance, "/", "_") + suffix
	}
	if o.Instance != "" || o.PIDDir || o.Network.Name != "" {
		dir = filepath.Join("/run/keepalived", o.Network.Name)
	}
	p := Places{
		PID:         cmp.Or(named.PID, filepath.Join(dir, "keepalived"+suffix)),
		VRRPPID:     cmp.Or(named.VRRPPID, filepath.Join(dir, "vrrp"+suffix)),
		CheckersPID: cmp.Or(named.CheckersPID, filepath.Join(dir, "checkers"+suffix)),
		RunDir:      launch.DefaultRunDir, StateDir: launch.DefaultStateDir,
	}
	// Abs fails only without a working directory, and then the pid file cannot be written either.
	full, _ := filepath.Abs(p.PID)
	if full = strings.Replace(full, "/var/run/", "/run/", 1); full != defaultPID && !strings.HasPrefix(o.Cluster, own+"/") {
		name := filepath.Join("keepalived", nameOf(full))
		p.RunDir, p.StateDir = filepath.Join(p.RunDir, name), filepath.Join(p.StateDir, name)
		// Without a cluster, no state has to survive a reboot. So the state is kept under /run, because a platform may start thousands of
		// daemons over the years, and their directories would pile up.
		if o.Cluster == "" {
			p.StateDir = filepath.Join(p.RunDir, "state")
		}
	}
	p.RunDir, p.StateDir = cmp.Or(named.RunDir, p.RunDir), cmp.Or(named.StateDir, p.StateDir)
	return p
}

// nameOf derives a unique directory name from the path of a pid file. The name is short, because the path of the control socket in that
// directory has a length limit.
func nameOf(pid string) string {
	base := strings.TrimSuffix(filepath.Base(pid), ".pid")
	sum := sha256.Sum256([]byte(pid))
	return fmt.Sprintf("%.40s-%x", base, sum[:6])
}

// Running returns the process ID in a pid file if that process is another running keepalived, and 0 otherwise. The checks are needed
// because after a container has restarted, the number in an old pid file may belong to any process or thread.
func Running(pidFile string) int {
	text, _ := os.ReadFile(pidFile) //nolint:gosec // the operator names it; a file that cannot be read names nothing
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	has := func(format string, args ...any) bool {
		return strings.Contains(string(status), fmt.Sprintf(format, args...))
	}
	if err != nil || pid == os.Getpid() || pid == os.Getppid() || !has("Name:\tkeepalived\n") || !has("\nTgid:\t%d\n", pid) || has("\nState:\tZ") {
		return 0
	}
	return pid
}
