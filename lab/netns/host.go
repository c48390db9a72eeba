package netns

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/disk"
	"github.com/solovip/solovip/lab/scenario"
)

type host struct {
	scenario.Host
	ns       int     // its network namespace
	cables   []cable // the first one leads to the first network
	dir      string  // its files
	firewall firewall
	system   scenario.System // only for nodes: the system that it runs from its next start
	disk     *disk.Disk      // the disk to which its daemon writes; nil: a disk that is never slow
	off      atomic.Bool     // the host has no power
	delay    atomic.Int64    // how much longer a round trip to it takes

	mu   sync.Mutex // guards main and told
	main *exec.Cmd  // the daemon; nil: not running
	told bool       // the lab has stopped the daemon, or asked it to stop
}

// inside calls f on a thread in the host's network namespace.
func (h *host) inside(f func() error) error { return inNamespace(h.ns, f) }

// start starts the host's daemon, and appends its output to the host's log. When the daemon ends, start calls ended
// with its exit status, and with whether the lab wanted it to end.
func (h *host) start(argv []string, ended func(how string, wanted bool)) error {
	log, err := os.OpenFile(h.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("cannot open the log of %s: %w", h.Name, err)
	}
	defer log.Close()
	cmd := exec.Command(argv[0], argv[1:]...) //nolint:noctx // it ends by the scenario, or with the stage
	cmd.Dir = h.dir
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := h.inside(cmd.Start); err != nil {
		return fmt.Errorf("cannot start %s on %s: %w", filepath.Base(argv[0]), h.Name, err)
	}
	h.mu.Lock()
	h.main, h.told = cmd, false
	h.mu.Unlock()
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		h.mu.Lock()
		h.main = nil
		wanted := h.told
		h.mu.Unlock()
		ended(cmd.ProcessState.String(), wanted)
	}()
	return nil
}

// runs reports whether the host's daemon runs.
func (h *host) runs() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.main != nil
}

// reload makes the host's daemon reload its configuration.
func (h *host) reload() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.main == nil {
		return fmt.Errorf("cannot reload the daemon on %s, because it is not running", h.Name)
	}
	return h.main.Process.Signal(syscall.SIGHUP)
}

// stop asks the host's daemon to stop in order.
func (h *host) stop() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.main == nil {
		return fmt.Errorf("cannot stop the daemon on %s, because it is not running", h.Name)
	}
	h.told = true
	return h.main.Process.Signal(syscall.SIGTERM)
}

// kill kills every process on the host at the same instant, so that none notices the end of another. If services is
// false, the guarded service survives.
func (h *host) kill(services bool) error {
	h.mu.Lock()
	h.told = true
	h.mu.Unlock()
	if err := h.signal(syscall.SIGSTOP, services); err != nil {
		return err
	}
	return h.signal(syscall.SIGKILL, services)
}

// signal sends a signal to every process on the host, and repeats this until no new process appears. If services is
// false, the guarded service gets none.
func (h *host) signal(sig syscall.Signal, services bool) error {
	var done []int
	const rounds = 20 // the lab cannot catch a process that forks faster than this
	for range rounds {
		pids, err := h.processes(services)
		if err != nil {
			return err
		}
		pids = slices.DeleteFunc(pids, func(pid int) bool { return slices.Contains(done, pid) })
		if len(pids) == 0 {
			return nil
		}
		for _, pid := range pids {
			if err := unix.Kill(pid, sig); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("cannot send %s to process %d on %s: %w", unix.SignalName(sig), pid, h.Name, err)
			}
		}
		done = append(done, pids...)
	}
	return fmt.Errorf("cannot send %s to all processes on %s: new ones were still appearing after %d attempts",
		unix.SignalName(sig), h.Name, rounds)
}

// signalNode sends a signal to the worker of the host's node, or to its guardian. It waits for a node that has only just been started.
func (h *host) signalNode(worker bool, sig syscall.Signal) error {
	const startsWithin = 5 * time.Second
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(startsWithin); time.Now().Before(end); <-look.C {
		pids, err := h.processes(false)
		if err != nil {
			return err
		}
		for _, pid := range pids {
			cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			if err == nil && bytes.Contains(cmdline, []byte("\x00node\x00")) && worker == bytes.Contains(cmdline, []byte("\x00--worker\x00")) {
				return unix.Kill(pid, sig)
			}
		}
	}
	return fmt.Errorf("cannot send %s on %s: the solovip process that this step targets is not running", unix.SignalName(sig), h.Name)
}

// fill fills the host's disk completely.
func (h *host) fill() error {
	f, err := os.Create(h.ballast())
	if err != nil {
		return fmt.Errorf("cannot fill the disk of %s: %w", h.Name, err)
	}
	defer f.Close()
	block := make([]byte, 4096)
	for {
		if _, err := f.Write(block); errors.Is(err, unix.ENOSPC) {
			return nil
		} else if err != nil {
			return fmt.Errorf("cannot fill the disk of %s: %w", h.Name, err)
		}
	}
}

func (h *host) ballast() string { return filepath.Join(h.stateDir(), "ballast") }

// mendDisk makes the host's disk fast again, and frees what fill has taken.
func (h *host) mendDisk() error {
	if h.disk != nil {
		h.disk.Slow(0)
	}
	return os.RemoveAll(h.ballast())
}

// process is a live process of a host.
type process struct {
	pid int    // as the stage sees it
	dir string // in /proc, which may belong to an outer namespace and then has other IDs
}

// processes returns the process IDs, as the stage sees them, of the live processes in the host's network namespace.
func (h *host) processes(services bool) ([]int, error) {
	found, err := h.findProcesses(services)
	var pids []int
	for _, p := range found {
		pids = append(pids, p.pid)
	}
	return pids, err
}

// giveCPUWeight gives the host's daemon the share of the CPU that CPUWeight=1000 gives it in its systemd unit.
//
// The daemon has a session of its own. Many kernels share the CPU evenly among sessions, and the lab's raised priority then counts only
// within each of them. A session with the nice value -10 gets about ten shares.
func (h *host) giveCPUWeight() error {
	found, err := h.findProcesses(false)
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range found {
		if h.main != nil && p.pid == h.main.Process.Pid {
			// This fails without root's privileges, or if the kernel does not share the CPU by sessions. The lab works without it.
			_ = os.WriteFile(filepath.Join(p.dir, "autogroup"), []byte("-10"), 0)
		}
	}
	return nil
}

// findProcesses returns the live processes in the host's network namespace. If services is false, it leaves out the guarded service.
func (h *host) findProcesses(services bool) ([]process, error) {
	want, err := namespaceID(fmt.Sprintf("/proc/self/fd/%d", h.ns))
	if err != nil {
		return nil, err
	}
	self, err := namespacePIDs("/proc/self/status")
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, fmt.Errorf("cannot list processes: %w", err)
	}
	var found []process
	for _, e := range entries {
		dir := filepath.Join("/proc", e.Name())
		if _, err := strconv.Atoi(e.Name()); err != nil {
			continue
		}
		// A process that is dead, or ends just now, has no namespace to read.
		if id, err := namespaceID(dir + "/ns/net"); err != nil || id != want {
			continue
		}
		all, err := namespacePIDs(dir + "/status")
		if err != nil || len(all) < len(self) {
			continue
		}
		// The first thread of this process may be in the namespace, if it was used to enter it: the runtime cannot end
		// that thread like others.
		pid := all[len(self)-1]
		if pid == os.Getpid() || !services && isService(dir) {
			continue
		}
		found = append(found, process{pid: pid, dir: dir})
	}
	return found, nil
}

func namespaceID(path string) (uint64, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, fmt.Errorf("cannot stat the namespace %s: %w", path, err)
	}
	return st.Ino, nil
}

// namespacePIDs returns a process's IDs, from the namespace of the mounted /proc to the innermost one.
func namespacePIDs(status string) ([]int, error) {
	data, err := os.ReadFile(status)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(data)) {
		ids, ok := strings.CutPrefix(line, "NSpid:")
		if !ok {
			continue
		}
		var pids []int
		for id := range strings.FieldsSeq(ids) {
			pid, err := strconv.Atoi(id)
			if err != nil {
				return nil, fmt.Errorf("cannot read %s: %w", status, err)
			}
			pids = append(pids, pid)
		}
		return pids, nil
	}
	return nil, fmt.Errorf("cannot identify a process of the lab, because %s has no NSpid line", status)
}

// isService reports whether the process belongs to the guarded service, not to a daemon.
func isService(procDir string) bool {
	if name, err := os.ReadFile(procDir + "/comm"); err == nil && string(name) == "nginx\n" {
		return true
	}
	cmdline, err := os.ReadFile(procDir + "/cmdline")
	return err == nil && bytes.Contains(cmdline, []byte("\x00lab\x00"+serviceName+"\x00"))
}

// setPort sets the switch's end of the host's cable up or down. While it is down, the host has no carrier. If link is
// empty, this applies to all its cables.
func (h *host) setPort(up bool, link string) error {
	for _, c := range h.cables {
		if link != "" && link != c.name {
			continue
		}
		if err := setLink(c.port, up); err != nil {
			return fmt.Errorf("cannot change the link state of the switch port of %s: %w", h.Name, err)
		}
	}
	return nil
}

// setInterface sets the host's own end of its cable up or down. If link is empty, this applies to all its cables.
func (h *host) setInterface(up bool, link string) error {
	return h.inside(func() error {
		for _, c := range h.cables {
			if link != "" && link != c.name {
				continue
			}
			if err := setLink(c.name, up); err != nil {
				return fmt.Errorf("cannot change the link state of an interface on %s: %w", h.Name, err)
			}
		}
		return nil
	})
}

func setLink(name string, up bool) error {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return fmt.Errorf("cannot find the interface %s: %w", name, err)
	}
	set := netlink.LinkSetDown
	if up {
		set = netlink.LinkSetUp
	}
	if err := set(link); err != nil {
		return fmt.Errorf("cannot set the interface %s %s: %w", name, map[bool]string{true: "up", false: "down"}[up], err)
	}
	return nil
}

// powerOff switches the host off at one instant. No process notices that the link goes down, and the kernel's messages
// about dead processes do not leave the host. After that the host's kernel forgets what daemons have configured.
func (h *host) powerOff() error {
	if err := h.signal(syscall.SIGSTOP, true); err != nil {
		return err
	}
	h.off.Store(true)
	if err := h.setPort(false, ""); err != nil {
		return err
	}
	if err := h.kill(true); err != nil {
		return err
	}
	return h.inside(h.forget)
}

// powerOn brings the host's links up again. It does not start the daemons.
func (h *host) powerOn() error {
	h.off.Store(false)
	return errors.Join(h.setPort(true, ""), h.setInterface(true, ""))
}

// forget removes what daemons have configured in the host's kernel: addresses and extra interfaces.
func (h *host) forget() error {
	links, err := netlink.LinkList()
	if err != nil {
		return fmt.Errorf("cannot list the interfaces of %s: %w", h.Name, err)
	}
	for _, link := range links {
		name := link.Attrs().Name
		i := slices.IndexFunc(h.cables, func(c cable) bool { return c.name == name })
		switch {
		case i < 0 && link.Type() == "macvlan":
			if err := netlink.LinkDel(link); err != nil {
				return fmt.Errorf("cannot delete the interface %s on %s: %w", name, h.Name, err)
			}
			continue
		case i < 0:
			continue
		}
		if err := netlink.LinkSetDown(link); err != nil {
			return fmt.Errorf("cannot bring down the interface %s on %s: %w", name, h.Name, err)
		}
		addrs, err := netlink.AddrList(link, netlink.FAMILY_V4)
		if err != nil {
			return fmt.Errorf("cannot list the addresses of %s: %w", h.Name, err)
		}
		for _, addr := range addrs {
			if addr.IP.Equal(h.cables[i].addr.AsSlice()) {
				continue
			}
			if err := netlink.AddrDel(link, &addr); err != nil {
				return fmt.Errorf("cannot remove the address %v from %s: %w", addr.IP, h.Name, err)
			}
		}
	}
	return nil
}

// wipe removes the state that the host's daemon keeps over restarts. The daemon must have ended.
func (h *host) wipe() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.main != nil {
		return fmt.Errorf("cannot wipe the data of %s while its daemon is running: stop the daemon first", h.Name)
	}
	if err := os.RemoveAll(h.stateDir()); err != nil {
		return fmt.Errorf("cannot wipe the data of %s: %w", h.Name, err)
	}
	return os.Mkdir(h.stateDir(), 0o755)
}

func (h *host) runDir() string   { return filepath.Join(h.dir, "run") }
func (h *host) stateDir() string { return filepath.Join(h.dir, "state") }

func (h *host) logPath() string { return filepath.Join(h.dir, "log") }

// tailLines is how many lines of a log a result has. The file ends with the stage, before anybody knows whether the run has failed.
const tailLines = 100_000

// log returns the end of the output of the host's daemons.
func (h *host) log() Log {
	data, _ := os.ReadFile(h.logPath()) // if there is no file, no daemon has run here
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	return Log{Host: h.Name, Path: h.logPath(), Tail: lines[max(0, len(lines)-tailLines):]}
}
