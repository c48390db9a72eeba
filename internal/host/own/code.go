package own

import (
	"os"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// codeStep is the size of the pieces in which code is locked ahead. It is a multiple of each size of a page.
const codeStep = 64 << 10

// KeepCode keeps this process from waiting for the disk with the program's file. The whole file is too large to lock, because it also
// has the witness and the lab. So it locks each page from its next use on, and at once the code that a failover or a new connection
// may run for the first time. Call it when the start is over. It needs CAP_IPC_LOCK, or a limit for locked memory as large as the program.
func KeepCode() error {
	file, err := programMappings()
	if err != nil {
		return err
	}
	ahead := daemonCode(file)
	for _, m := range file {
		if !m.writable {
			_ = m.advise(unix.MADV_DONTNEED) // what only the start has used; if it stays, that only costs memory
		}
		if err := m.lock(lockOnFault); err != nil {
			return named("the memory lock (mlock) on the program code", err)
		}
	}
	for _, m := range ahead {
		if err := m.lock(0); err != nil {
			return named("the memory lock (mlock) on the program code", err)
		}
	}
	return nil
}

// programMappings returns the ranges of memory that come from the program's file.
func programMappings() (file []mapping, err error) {
	program, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return nil, err
	}
	all, err := mappings()
	for _, m := range all {
		if m.file == program {
			file = append(file, m)
		}
	}
	return file, err
}

// daemonCode returns the pieces of the file that are locked ahead.
func daemonCode(file []mapping) (pieces []mapping) {
	const looks = 8 // at each piece
	for _, m := range file {
		for from := m.from; from < m.to; from += codeStep {
			piece := mapping{from: from, to: min(from+codeStep, m.to)}
			for pc := piece.from; pc < piece.to; pc += codeStep / looks {
				if isDaemons(runtime.FuncForPC(pc).Name()) {
					pieces = append(pieces, piece)
					break
				}
			}
		}
	}
	return pieces
}

// outsideDaemon has the folders of this module whose code a node's daemon never runs.
var outsideDaemon = []string{ //nolint:gochecknoglobals // a table
	"lab", "cmd", "checks/trial", "daemon/preflight", "daemon/witnessd",
}

// isDaemons reports whether a function belongs to a node's daemon, or to a library that its loop or its connections rest on.
func isDaemons(function string) bool {
	hasPrefix := func(name string, prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
	}
	if name, ours := strings.CutPrefix(function, "github.com/solovip/solovip/"); ours {
		return !hasPrefix(name, outsideDaemon...)
	}
	return hasPrefix(function, "runtime.", "net.", "crypto/tls.", "google.golang.org/grpc")
}

const lockOnFault = 1 // MLOCK_ONFAULT

// lock calls mlock2(2) for the range.
func (m mapping) lock(flags uintptr) error {
	if _, _, no := unix.Syscall(unix.SYS_MLOCK2, m.from, m.to-m.from, flags); no != 0 {
		return no
	}
	return nil
}
