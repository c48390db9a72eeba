package own

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/smallpages"
)

// namespaces is the directory of the named network namespaces of `ip netns`.
const namespaces = "/run/netns"

// Network is a network namespace. The zero value means the present one.
type Network struct {
	Name string // as in `ip netns`
	Host bool   // the host's own namespace: that of process 1
}

// Open opens the namespace.
func (ns Network) Open() (*os.File, error) {
	if ns.Host {
		return os.Open("/proc/1/ns/net")
	}
	f, err := os.Open(filepath.Join(namespaces, ns.Name))
	if errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("there is no network namespace %s: create it with `ip netns add %s`", ns.Name, ns.Name)
	}
	return f, err
}

// Enter moves this process into the namespace. If the process is in another one, the program is executed again
// there, with the same arguments and the same process ID, and Enter does not return.
func (ns Network) Enter() error {
	if ns.Name == "" {
		return nil
	}
	f, err := ns.Open()
	if err != nil {
		return err
	}
	defer f.Close()
	there, err := f.Stat()
	if err != nil {
		return err
	}
	here, err := os.Stat("/proc/self/ns/net")
	if err != nil || os.SameFile(here, there) {
		return err // if the present namespace is unknown, it could execute itself forever
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	runtime.LockOSThread() // Setns changes only this thread, and exec keeps only this thread
	defer runtime.UnlockOSThread()
	if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("cannot enter the network namespace %s: %w", ns.Name, err)
	}
	defer smallpages.Usual()()
	return fmt.Errorf("cannot restart in the network namespace %s: %w", ns.Name, syscall.Exec(program, os.Args, os.Environ()))
}

// Favour is how the kernel schedules a process. The zero value changes nothing.
type Favour struct {
	Nice     int   // -20 to 19
	Realtime int   // 1 to 99, SCHED_RR; 0: off
	CPUs     []int // allowed CPUs; empty: all
	NoSwap   bool  // lock the memory, so that it is never swapped out
}

// Apply applies these settings to this process.
func (f Favour) Apply() error {
	var errs []error
	if f.Nice != 0 || f.Realtime != 0 {
		attr := unix.SchedAttr{Size: unix.SizeofSchedAttr, Nice: int32(f.Nice)} //nolint:gosec // -20 to 19
		if f.Realtime != 0 {
			attr.Policy, attr.Priority = unix.SCHED_RR, uint32(f.Realtime) //nolint:gosec // 1 to 99
		}
		errs = append(errs, named("the priority", threads(func(id int) error { return unix.SchedSetAttr(id, &attr, 0) })))
	}
	if len(f.CPUs) > 0 {
		var set unix.CPUSet
		for _, cpu := range f.CPUs {
			set.Set(cpu)
		}
		errs = append(errs, named("the CPU affinity", threads(func(id int) error { return unix.SchedSetaffinity(id, &set) })))
	}
	if f.NoSwap {
		// MCL_ONFAULT locks only pages that are used, not all that Go has reserved.
		errs = append(errs, named("the memory lock (mlockall)", unix.Mlockall(unix.MCL_CURRENT|unix.MCL_FUTURE|unix.MCL_ONFAULT)))
	}
	return errors.Join(errs...)
}

func named(what string, err error) error {
	if err != nil {
		return fmt.Errorf("cannot set %s of this process: %w", what, err)
	}
	return nil
}

// threads calls f for each thread, until there are no new ones. Threads that are created later inherit the settings.
func threads(f func(id int) error) error {
	done := map[string]bool{}
	for more := true; more; {
		more = false
		all, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, t := range all {
			id, err := strconv.Atoi(t.Name())
			if err != nil || done[t.Name()] {
				continue
			}
			more, done[t.Name()] = true, true
			if err := f(id); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
		}
	}
	return nil
}

// Start starts a program that is not part of the daemon. The new process gets the scheduling of this process's
// parent, which has none of the configured settings.
func Start(cmd *exec.Cmd) error {
	readHead(cmd.Path)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	parent := os.Getppid()
	plain, err := unix.SchedGetAttr(parent, 0)
	ours, own := unix.SchedGetAttr(0, 0)
	if err == nil && own == nil && (plain.Policy != ours.Policy || plain.Nice != ours.Nice || plain.Priority != ours.Priority) && unix.SchedSetAttr(0, plain, 0) == nil {
		defer unix.SchedSetAttr(0, ours, 0) //nolint:errcheck // back to the previous setting
	}
	var all, some unix.CPUSet
	if unix.SchedGetaffinity(parent, &all) == nil && unix.SchedGetaffinity(0, &some) == nil && all != some && unix.SchedSetaffinity(0, &all) == nil {
		defer unix.SchedSetaffinity(0, &some) //nolint:errcheck // the same
	}
	defer smallpages.Usual()()
	return cmd.Start()
}

// readHead waits until the kernel has in memory what it reads of a program before it executes it. While a new process waits for that, Go
// cannot interrupt the thread that starts it, so the next garbage collection would stop all goroutines until the disk answers.
func readHead(program string) {
	if info, err := os.Stat(program); err != nil || !info.Mode().IsRegular() {
		return // the start reports it
	}
	if f, err := os.Open(program); err == nil { //nolint:gosec // it is about to be executed
		_, _ = f.Read(make([]byte, os.Getpagesize()))
		_ = f.Close() // only read
	}
}
