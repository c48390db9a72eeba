package processes

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// The fields of /proc/PID/stat after the name, see proc_pid_stat(5).
const (
	flagsField   = 6
	pendingField = 28
)

const (
	exitFlags   = 0x4 | 0x400 // PF_EXITING, PF_SIGNALED
	killPending = 1 << (syscall.SIGKILL - 1)
)

// Ending reports whether a process has had SIGKILL or has begun to exit, and is still there. It runs none of its code any more. But
// while one of its threads waits for a disk, it keeps its files and locks, and cannot be reaped.
//
// Only the main thread is looked at, which in a Go program does not end alone.
func Ending(pid int) bool {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	return err == nil && endingIn(string(text))
}

func endingIn(stat string) bool {
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) <= pendingField {
		return false
	}
	return hasBits(fields[flagsField], exitFlags) || hasBits(fields[pendingField], killPending)
}

func hasBits(field string, bits uint64) bool {
	number, err := strconv.ParseUint(field, 10, 64)
	return err == nil && number&bits != 0
}
