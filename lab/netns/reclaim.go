package netns

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unsafe"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

// The hosts share one kernel, so none can run short of memory alone. The lab does to a host's processes what the kernel then would: it
// takes their pages away, and they have to read them from the disk again.

const reclaimEvery = 500 * time.Millisecond

// ownProgram makes the command line of such a host run a copy of its program. The kernel takes no page that another host uses.
func (p *player) ownProgram(h *host, argv []string) error {
	if !p.job.Scenario.Does(scenario.Reclaim, h.Name) {
		return nil
	}
	var fs unix.Statfs_t
	if unix.Statfs(h.dir, &fs) == nil && fs.Type == unix.TMPFS_MAGIC {
		return fmt.Errorf("%s is on a tmpfs, but the step %s needs files on a disk: set TMPDIR to a directory on a disk",
			h.dir, scenario.Reclaim)
	}
	text, err := os.ReadFile(argv[0])
	if err != nil {
		return fmt.Errorf("cannot copy the daemon's binary for %s: %w", h.Name, err)
	}
	argv[0] = filepath.Join(h.dir, filepath.Base(argv[0]))
	f, err := os.OpenFile(argv[0], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o700) //nolint:gosec // a program
	if errors.Is(err, os.ErrExist) {
		return nil // of an earlier boot
	} else if err != nil {
		return fmt.Errorf("cannot copy the daemon's binary for %s: %w", h.Name, err)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Sync(), f.Close()) // a page that is not written yet would stay
}

// reclaim takes the pages of the host's daemons again and again. At the end it records how many they had to read again.
func (p *player) reclaim(ctx context.Context, h *host, length time.Duration) {
	p.loads.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, length)
		defer cancel()
		var most int
		err := steadily(ctx, reclaimEvery, func() error {
			pids, err := h.processes(false)
			faults := 0
			for _, pid := range pids {
				faults, err = faults+majorFaults(pid), errors.Join(err, pageOut(pid))
			}
			most = max(most, faults)
			return err
		})
		if err != nil {
			p.seen.mark(verify.Missed, h.Name, "cannot simulate memory pressure: "+err.Error())
			return
		}
		p.seen.mark(verify.Notice, h.Name, fmt.Sprintf("the daemons on %s had to wait for the disk %d times (major page faults)",
			h.Name, most))
	})
}

// pageOut has the kernel reclaim all pages of a process that it can. A process that has ended is no error.
func pageOut(pid int) error {
	maps, _ := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	process, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return nil
	} else if err != nil {
		return fmt.Errorf("cannot open process %d: %w", pid, err)
	}
	defer func() { _ = unix.Close(process) }() // nothing was written
	for line := range strings.Lines(string(maps)) {
		var area struct{ from, length uintptr } // a struct iovec
		if _, err := fmt.Sscanf(line, "%x-%x", &area.from, &area.length); err != nil || !strings.Contains(line, "/") {
			continue // without swap only the pages of files can go
		}
		area.length -= area.from
		_, _, no := unix.Syscall6(unix.SYS_PROCESS_MADVISE, uintptr(process), uintptr(unsafe.Pointer(&area)), 1, unix.MADV_PAGEOUT, 0, 0) //nolint:gosec // a descriptor
		if no == unix.EPERM || no == unix.ENOSYS {                                                                                        // a range that is locked gives EINVAL
			return fmt.Errorf("cannot page out the memory of process %d (this needs root and Linux 5.10 or later): %w", pid, no)
		}
	}
	return nil
}

// majorFaults returns how often a process has waited for a page from the disk; 0: it has ended.
func majorFaults(pid int) int {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, err := process.Stat()
	if err != nil {
		return 0
	}
	return int(stat.MajFlt)
}
