package lvsd

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/lvs"
)

// TestSuspendedChecksStartLater: the worker drops most of its plan at the start, but not the checks that wait for an address.
func TestSuspendedChecksStartLater(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(control.LVSDir(dir), 0o700))
	conf := strings.Replace(fmt.Sprintf(scriptedServers, dir, 1, 0), "192.0.2.1 80 {", "203.0.113.77 80 {\nha_suspend", 1)
	for name, text := range map[string]string{"first": "exit 1", "second": "exit 9", "conf": conf} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	w := startWorker(t, dir)
	defer w.die()
	w.step(lvs.Address{Addr: netip.MustParseAddr("203.0.113.77"), Here: true})
	w.checksUntil("up false, weight 7")
}
