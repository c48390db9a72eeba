package processes

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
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

// Count returns how many processes match the pattern at present.
func (p Pattern) Count() (int, error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return 0, fmt.Errorf("count processes: %w", err)
	}
	defer func() { _ = dir.Close() }() // only read
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return 0, fmt.Errorf("count processes: %w", err)
	}
	file := "/cmdline"
	if p.ByName() {
		file = "/comm"
	}
	n := 0
	for _, pid := range names {
		if pid[0] < '1' || pid[0] > '9' {
			continue
		}
		text, err := os.ReadFile("/proc/" + pid + file)
		if err == nil && p.means(text) && !isZombie(pid) { // an error means that the process has ended
			n++
		}
	}
	return n, nil
}

// isZombie reports whether all threads of a process have ended. It keeps its name until its parent has waited for it.
func isZombie(pid string) bool {
	text, err := os.ReadFile("/proc/" + pid + "/status")
	return err != nil || bytes.Contains(text, []byte("\nState:\tZ")) && bytes.Contains(text, []byte("\nThreads:\t1\n"))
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
