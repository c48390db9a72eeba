package tooltest

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
)

// KeepalivedIsAtLeast reports whether a keepalived program has this version or a later one.
func KeepalivedIsAtLeast(tb testing.TB, program string, major, minor int) bool {
	tb.Helper()
	said := Run(tb, program, "--version").Output()
	installed := make([]int, 2)
	if _, err := fmt.Sscanf(said, "Keepalived v%d.%d", &installed[0], &installed[1]); err != nil {
		tb.Fatalf("`%s --version` names no version: %v\n%s", program, err, said)
	}
	return slices.Compare(installed, []int{major, minor}) >= 0
}

// KeepalivedConfigTest runs `keepalived -t` with more arguments, on a small file.
//
// With some files keepalived loops forever. It normally needs a few milliseconds, so it gets two seconds of processor
// time, and spins is true if it has used them up. Unlike a timeout, that gives the same result on a busy machine.
func KeepalivedConfigTest(tb testing.TB, program string, args ...string) (answer Answer, spins bool) {
	tb.Helper()
	limited := []string{"prlimit", "--cpu=2:10", "--as=1000000000", "--core=0", program}
	limited = append(limited, args...)
	answer = Run(tb, append(limited, "-t")...)
	return answer, answer.Signal == syscall.SIGXCPU
}
