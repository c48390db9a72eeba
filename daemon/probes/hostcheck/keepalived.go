package hostcheck

import (
	"bytes"
	"cmp"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/host/unitname"
)

// This file finds a keepalived that is running beside solovip, and tells whether the two may compete for a VIP.

const keepalivedConf = "/etc/keepalived/keepalived.conf"

// Keepalived is a real keepalived that runs in this network namespace.
type Keepalived struct {
	PID    int      // of its main process
	Args   []string // its command line
	InUnit bool     // the process runs under keepalived.service, so systemctl can stop it
}

// FindKeepalived returns each keepalived that runs in this network namespace, however it was started.
// It does not count a solovip that runs under the name keepalived.
func FindKeepalived() (found []Keepalived) {
	all, _ := procfs.AllProcs() // without /proc none can be found
	named := map[int]procfs.Proc{}
	for _, p := range all {
		if name, _ := p.Comm(); name == "keepalived" && sharesNetwork(p.PID) && !isSolovip(p) {
			named[p.PID] = p
		}
	}
	// The daemon is a main process with workers. A command such as `keepalived -t` has no worker.
	for _, worker := range named {
		stat, err := worker.Stat()
		main, hasMain := named[stat.PPID]
		known := slices.ContainsFunc(found, func(k Keepalived) bool { return k.PID == stat.PPID })
		if err != nil || !hasMain || known {
			continue
		}
		args, _ := main.CmdLine() // empty if it has just ended
		groups, _ := os.ReadFile(procPath(main.PID, "cgroup"))
		found = append(found, Keepalived{main.PID, args, bytes.Contains(groups, []byte("/"+unitname.KeepalivedUnit))})
	}
	slices.SortFunc(found, func(a, b Keepalived) int { return cmp.Compare(a.PID, b.PID) })
	return found
}

func procPath(pid int, name string) string { return filepath.Join("/proc", strconv.Itoa(pid), name) }

// sharesNetwork reports whether a process is in this network namespace. The link ns/net would say so directly, but reading it needs
// a capability that the daemon does not have. The files in /proc/PID/net have inodes of their own in each namespace.
func sharesNetwork(pid int) bool {
	theirs, theirErr := os.Stat(procPath(pid, "net/raw"))
	ours, ourErr := os.Stat("/proc/self/net/raw")
	return theirErr == nil && ourErr == nil && os.SameFile(theirs, ours)
}

func isSolovip(p procfs.Proc) bool {
	program, _ := p.Executable() // another user's program cannot be read
	isThisDaemon := p.PID == os.Getpid() || p.PID == os.Getppid()
	return isThisDaemon || strings.HasPrefix(filepath.Base(program), "solovip")
}

// MayShareVIP reports whether keepalived's own configuration file has one of the given VIPs. It also returns true if that file cannot be
// found, because nothing then shows that the two daemons are independent.
func (k Keepalived) MayShareVIP(vips []netip.Addr) bool {
	file := cmp.Or(OptionValue(k.Args, "-f", "--use-file"), keepalivedConf)
	for _, root := range []string{procPath(k.PID, "root"), "/"} { // keepalived may run in a container
		files := os.DirFS(root)
		if _, err := fs.Stat(files, strings.TrimPrefix(file, "/")); err != nil {
			continue
		}
		theirs, _ := config.Load(file, config.Options{FS: files, Program: func(string, string) error { return nil }})
		return slices.ContainsFunc(VIPsOf(theirs), func(a netip.Addr) bool { return slices.Contains(vips, a) })
	}
	return true
}

// VIPsOf returns the virtual addresses of all instances.
func VIPsOf(cfg *config.Config) (all []netip.Addr) {
	for _, in := range cfg.Instances {
		for _, a := range slices.Concat(in.Addresses, in.Excluded) {
			all = append(all, a.Prefix.Addr())
		}
	}
	return all
}

// OptionValue returns the value of an option on keepalived's command line, or an empty string if the option is not given.
func OptionValue(args []string, short, long string) string {
	for i, arg := range args {
		if (arg == short || arg == long) && i+1 < len(args) {
			return args[i+1]
		}
		for _, prefix := range []string{long + "=", short} {
			if value, ok := strings.CutPrefix(arg, prefix); ok {
				return value
			}
		}
	}
	return ""
}
