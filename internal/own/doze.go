package own

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/nowait"
)

// An idle Go program pays more for being woken than for its work. Each time the runtime wakes a second thread to look for work,
// and a third one that watches the others every 20 microseconds. Both cost much less with one processor and timers that may be late.
const (
	// dozeSlack is how late a timeout of a thread may be: see PR_SET_TIMERSLACK(2const). The timers of the boot clock are not affected.
	dozeSlack = time.Millisecond
	// A process that needs less than 1/dozeBelow of a processor gets by with one. If it needs more than 1/wakeAbove, it gets all again.
	dozeBelow, wakeAbove = 10, 4
	// dozeAfter is how long it has to need that little.
	dozeAfter = 3 * time.Second
)

// plainSlack is the timer slack with which this process was started, in nanoseconds.
var plainSlack, _ = unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0) //nolint:gochecknoglobals // it cannot fail

// Dozer makes this process cheaper while it has little to do. Meanwhile its goroutines may run some milliseconds later. If
// GOMAXPROCS is set in the environment, that number stays. A process has one Dozer; the zero value is ready to use.
type Dozer struct {
	slack, single bool

	at    time.Time     // of the last Look
	used  time.Duration // processor time until then
	quiet time.Time     // since when the process has had little to do
}

// Look has to be called a few times a second. may says that nothing in this process depends on milliseconds.
func (z *Dozer) Look(now time.Time, may bool) {
	z.look(now, nowait.Clock(unix.CLOCK_PROCESS_CPUTIME_ID), may)
}

// look is Look with the processor time that the process has used.
func (z *Dozer) look(now time.Time, used time.Duration, may bool) {
	worked, passed := used-z.used, now.Sub(z.at)
	switch {
	case !may || z.at.IsZero() || worked*wakeAbove > passed:
		z.Wake(now)
	case worked*dozeBelow > passed:
		z.quiet = now
	case !z.single && now.Sub(z.quiet) >= dozeAfter && os.Getenv("GOMAXPROCS") == "":
		z.single = true
		runtime.GOMAXPROCS(1)
	}
	z.at, z.used = now, used
	if may != z.slack {
		z.slack = may
		setSlack(may)
	}
}

// Wake gives this process all processors again, because much work is about to come.
func (z *Dozer) Wake(now time.Time) {
	if z.quiet = now; z.single {
		z.single = false
		runtime.SetDefaultGOMAXPROCS()
	}
}

// setSlack sets the timer slack of all threads. Without CAP_SYS_NICE nothing changes, and the process only costs more.
func setSlack(doze bool) {
	slack := plainSlack
	if doze {
		slack = max(slack, int(dozeSlack))
	}
	_ = threads(func(id int) error {
		return os.WriteFile(fmt.Sprintf("/proc/%d/timerslack_ns", id), []byte(strconv.Itoa(slack)), 0)
	})
}
