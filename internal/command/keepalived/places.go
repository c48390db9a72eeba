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
	"github.com/solovip/solovip/node/launch"
)

// Places are the files and directories of one daemon.
type Places struct {
	PID, VRRPPID, CheckersPID string
	RunDir, StateDir          string
}

const defaultPID = "/run/keepalived.pid"

// PlacesOf fills in what the command line has not named. The pid file tells the daemons of a host apart. The one with the default pid file
// has the directories of `solovip node`, so solovip's commands find it. So has one whose cluster block is in own, the directory of
// solovip's configuration: a host is a member only once.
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
	full, _ := filepath.Abs(p.PID) // without a working directory it cannot be written either
	if full = strings.Replace(full, "/var/run/", "/run/", 1); full != defaultPID && !strings.HasPrefix(o.Cluster, own+"/") {
		name := filepath.Join("keepalived", nameOf(full))
		p.RunDir, p.StateDir = filepath.Join(p.RunDir, name), filepath.Join(p.StateDir, name)
		if o.Cluster == "" { // nothing has to outlast a reboot, and a platform may start thousands of them over the years
			p.StateDir = filepath.Join(p.RunDir, "state")
		}
	}
	p.RunDir, p.StateDir = cmp.Or(named.RunDir, p.RunDir), cmp.Or(named.StateDir, p.StateDir)
	return p
}

// nameOf returns a name for a pid file that is short enough for the path of a socket.
func nameOf(pid string) string {
	base := strings.TrimSuffix(filepath.Base(pid), ".pid")
	sum := sha256.Sum256([]byte(pid))
	return fmt.Sprintf("%.40s-%x", base, sum[:6])
}

// Running returns the process that a pid file names, if that is another keepalived; 0: there is none. After a restart of a container the
// number may be that of any process or thread.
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
