package cluster

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ProcessorTime returns what the host's present processes have used. The ticks in /proc would be too coarse for idle ones.
func (h *Host) ProcessorTime() (used time.Duration) {
	h.tb.Helper()
	for _, pid := range h.processes() {
		var clock unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &clock); err != nil { //nolint:gosec // as clock_getcpuclockid(3) does
			h.tb.Fatal(err)
		}
		used += time.Duration(clock.Nano())
	}
	return used
}

// Memory returns that of the host's processes in MiB. A page that they share counts once.
func (h *Host) Memory() (mib float64) {
	h.tb.Helper()
	for _, pid := range h.processes() {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		_, line, _ := strings.Cut(string(text), "\nPss:")
		var kib float64
		if err == nil {
			_, err = fmt.Sscan(line, &kib)
		}
		if err != nil {
			h.tb.Fatal(err)
		}
		mib += kib / 1024
	}
	return mib
}

// GiveDisk puts the host's state directory on an ext4 of its own. Call it before the first start.
func (h *Host) GiveDisk() {
	h.tb.Helper()
	const usualReserve = 5
	h.GiveDiskWithReserve(usualReserve)
}

// GiveDiskWithReserve is like GiveDisk, and sets the percentage of the disk that only root may use.
func (h *Host) GiveDiskWithReserve(percent int) {
	h.tb.Helper()
	h.Shell("mkdir state; truncate -s 600M disk")
	h.Shell("mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 -m " + strconv.Itoa(percent) + " disk")
	h.network.run("mount", "-o", "loop,noatime", h.Path("disk"), h.Path("state"))
	h.tb.Cleanup(func() {
		h.killAll()
		h.network.run("umount", "--lazy", h.Path("state"))
	})
	h.Shell("chmod 700 state")
}
