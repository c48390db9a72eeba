package smallpages

import (
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

// inheritedName is the environment variable that tells a worker that its guardian has switched huge pages off, and not an operator.
const inheritedName = "SOLOVIP_SMALL_PAGES"

// small means that this package has switched huge pages off. Only init writes it.
var small bool //nolint:gochecknoglobals // the setting is that of the process

// pauses counts the calls of Usual that are not done.
var pauses struct { //nolint:gochecknoglobals // the same
	sync.Mutex
	n int
}

func init() { //nolint:gochecknoinits // main would be too late
	if _, small = os.LookupEnv(inheritedName); small {
		_ = os.Unsetenv(inheritedName) // cannot fail for a constant name
	} else if len(os.Args) > 1 && os.Args[1] == "node" || filepath.Base(os.Args[0]) == "keepalived" {
		off, err := unix.PrctlRetInt(unix.PR_GET_THP_DISABLE, 0, 0, 0, 0)
		small = err == nil && off == 0 && refuse(1) == nil
	}
}

// Environ returns what to add to the environment of a worker, which inherits the setting.
func Environ() []string {
	if !small {
		return nil
	}
	return []string{inheritedName + "=1"}
}

// Usual restores the setting with which the node was started, until done is called. Call it to start or execute another program.
func Usual() (done func()) {
	if !small {
		return func() {}
	}
	pause(1)
	return func() { pause(-1) }
}

func pause(n int) {
	pauses.Lock()
	defer pauses.Unlock()
	off := uintptr(1)
	if pauses.n += n; pauses.n > 0 {
		off = 0
	}
	_ = refuse(off) // it has worked at the start
}

// refuse switches transparent huge pages off (1) or on (0) for this process and those that it starts.
func refuse(off uintptr) error { return unix.Prctl(unix.PR_SET_THP_DISABLE, off, 0, 0, 0) }
