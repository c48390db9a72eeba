package boottime

import (
	"fmt"
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Now returns the time since boot, including suspended time: clock_gettime(2) with CLOCK_BOOTTIME.
func Now() time.Time { return At(clock(unix.CLOCK_BOOTTIME)) }

// clock reads a clock of the kernel. It panics if there is no clock with that ID.
//
// The call never blocks, so a raw one will do. The usual one wakes the runtime's monitor thread, which costs an idle node far more.
func clock(id int32) time.Duration {
	var ts unix.Timespec
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, uintptr(id), uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		panic("cannot read the kernel's clock CLOCK_BOOTTIME or CLOCK_MONOTONIC: " + errno.Error())
	}
	return time.Duration(ts.Nano())
}

// started is one instant on the two clocks that stand still while the machine is suspended: the kernel's
// CLOCK_MONOTONIC, which its own timeouts use, and the monotonic clock of package time. That is the same clock, but
// reading it costs no system call.
var started = struct { //nolint:gochecknoglobals // there is one such clock
	kernel time.Duration
	local  time.Time
}{clock(unix.CLOCK_MONOTONIC), time.Now()}

// Read returns Now, and the total time that the machine has been suspended since boot, which is the lead of this clock
// over CLOCK_MONOTONIC. The result is exact to about a millisecond, unless the calling thread gets no CPU time.
func Read() (now time.Time, suspended time.Duration) {
	const tries = 3
	for i := 0; ; i++ {
		before := time.Since(started.local)
		now = Now()
		if time.Since(started.local)-before < time.Millisecond || i == tries {
			return now, now.Sub(At(started.kernel + before))
		}
	}
}

// ID returns the kernel's ID for this boot of the host. After another boot, the instants of this clock and the
// state of the kernel are void.
func ID() (string, error) {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("cannot read the kernel's boot ID: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}

// At returns the instant that is sinceBoot after the boot.
func At(sinceBoot time.Duration) time.Time {
	return time.Unix(0, int64(sinceBoot)).UTC()
}

// Wall converts an instant of the boot clock to wall time, using the present setting of the wall clock. The result
// is for people only, never for calculations.
func Wall(t time.Time) time.Time {
	return time.Now().Add(t.Sub(Now())).Round(0)
}
