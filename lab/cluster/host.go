package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// ConfFile is the file in a host's directory that its daemon reads.
const ConfFile = "solovip.conf"

// Host is a network namespace with a directory, and at most one daemon.
type Host struct {
	Name string
	Addr string // of eth0
	Dir  string // has its configuration, its log, and the directories run and state

	// Program is the solovip that the next start runs, such as a former release; empty: the one under test.
	Program string

	tb      testing.TB
	network *Network
	daemon  *daemon // the last one that was started; nil: there was none
}

// Path returns the path of a file in the host's directory.
func (h *Host) Path(name string) string { return filepath.Join(h.Dir, name) }

// Write writes a file in the host's directory. @DIR@ in the text stands for that directory.
func (h *Host) Write(name, text string, mode os.FileMode) {
	h.tb.Helper()
	syscall.ForkLock.RLock() // a process that is started meanwhile would keep a script open for writing, and it could not be run
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(h.Path(name), []byte(strings.ReplaceAll(text, "@DIR@", h.Dir)), mode); err != nil {
		h.tb.Fatal(err)
	}
}

// Shell runs a script on the host, in its directory, and returns its standard output. The script has to succeed.
func (h *Host) Shell(script string) string {
	h.tb.Helper()
	out := h.network.run(h.inside("sh", "-ec", `cd "$0"; `+script, h.Dir)...)
	await.Note(h.tb, h.Name+"$ "+script, out)
	return out
}

// PowerOff cuts the host off for good and kills its processes, so that nobody hears a last word. It has no address afterwards.
func (h *Host) PowerOff() {
	h.tb.Helper()
	h.network.ip(switchName, "link", "set", h.port(), "down")
	h.killAll()
	h.network.ip(h.Name, "addr", "flush", "dev", "eth0")
}

// port is the switch's end of the host's cable.
func (h *Host) port() string { return "p" + h.Name }

// inside returns the command line that runs a program on the host. The program takes over its process ID.
func (h *Host) inside(argv ...string) []string {
	return slices.Concat([]string{"ip", "netns", "exec", h.network.Namespace(h.Name)}, argv)
}
