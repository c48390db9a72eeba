package processes

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Pattern selects processes.
type Pattern struct {
	Command string   // the kernel's name of the process; if any field below is set, the first word of the command line
	Args    []string // arguments to compare, as defined by Match
	Match   Match
	Full    bool // compare Command with the first word of the command line, whatever the arguments
}

// Match defines how arguments are compared.
type Match uint8

// The ways to compare arguments.
const (
	Usual   Match = iota // without arguments in the pattern: ignore them; else compare all
	Partial              // compare only the first ones
	Initial              // the same, and the last one only has to be a prefix
)

// MaxName is the length of the longest process name that the kernel keeps: TASK_COMM_LEN without the terminating zero.
const MaxName = 15

// ByName reports whether the pattern matches only the kernel's name of the process.
func (p Pattern) ByName() bool { return len(p.Args) == 0 && p.Match == Usual && !p.Full }

// Count returns how many processes match the pattern at present. After an error the number is unknown.
func (p Pattern) Count() (int, error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return 0, fmt.Errorf("cannot count processes: %w", err)
	}
	defer func() { _ = dir.Close() }() // only read
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return 0, fmt.Errorf("cannot count processes: %w", err)
	}
	return p.count(names, os.ReadFile)
}

// count counts among the entries of /proc.
func (p Pattern) count(names []string, read func(path string) ([]byte, error)) (int, error) {
	file := "/cmdline"
	if p.ByName() {
		file = "/comm"
	}
	pids := slices.DeleteFunc(names, func(name string) bool { return name[0] < '1' || name[0] > '9' })
	if len(pids) == 0 {
		return 0, errors.New("cannot count processes: /proc is empty; mount it")
	}
	n := 0
	for _, pid := range pids {
		text, err := read("/proc/" + pid + file)
		if err == nil && p.means(text) {
			if text, err = read("/proc/" + pid + "/status"); err == nil && !isZombie(text) {
				n++
			}
		}
		if err != nil && !isOutOfSight(err) {
			return 0, fmt.Errorf("cannot count processes: %w", err)
		}
	}
	return n, nil
}

// isOutOfSight reports whether an error means that a process has ended, or is hidden from this user (hidepid). If a
// hidden process made each count fail, the end of a visible one would never be noticed.
func isOutOfSight(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) || errors.Is(err, fs.ErrPermission)
}

// isZombie reports whether all threads of a process with this status have ended. It keeps its name until its parent has
// waited for it.
func isZombie(status []byte) bool {
	return bytes.Contains(status, []byte("\nState:\tZ")) && bytes.Contains(status, []byte("\nThreads:\t1\n"))
}

// means reports whether the pattern matches a process with this name or command line.
func (p Pattern) means(text []byte) bool {
	if p.ByName() {
		return string(bytes.TrimSuffix(text, []byte("\n"))) == p.Command
	}
	words := strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00")
	if words[0] != p.Command {
		return false
	}
	args, n := words[1:], len(p.Args)
	switch {
	case p.Match == Usual && n == 0:
		return true
	case p.Match == Usual, n == 0: // Partial without arguments matches only processes without arguments
		return slices.Equal(args, p.Args)
	case len(args) < n:
		return false
	case p.Match == Partial:
		return slices.Equal(args[:n], p.Args)
	}
	return slices.Equal(args[:n-1], p.Args[:n-1]) && strings.HasPrefix(args[n-1], p.Args[n-1])
}
