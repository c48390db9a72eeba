package stories_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

const dumpConf = `
global_defs {
    state_dump_file @DIR@/data
    stats_dump_file @DIR@/stats
    json_dump_file @DIR@/json
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    advert_int 1
    virtual_ipaddress {
        192.168.69.100/24
    }
}
`

// TestExporter does what metrics exporters do: it finds the main process by its PID file, sends it signals, and reads
// the files that it writes.
func TestExporter(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.69")
	m := b.machine("n1", 11)
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	m.start(bin, "node", "-f", m.write("a.conf", dumpConf, 0o644), "--run-dir", filepath.Join(m.dir, "run"), "--state-dir", filepath.Join(m.dir, "state"), "-p", filepath.Join(m.dir, "pid"))
	b.await(20*time.Second, "it holds the address", func() bool { return m.has("192.168.69.100", "") }, m)
	pid := m.number("pid")
	ask := func(signal syscall.Signal, file, want string) {
		if err := syscall.Kill(pid, signal); err != nil {
			t.Fatal(err)
		}
		b.await(await.Patience, "there is the file "+file+" with "+want, func() bool {
			text, _ := os.ReadFile(filepath.Join(m.dir, file)) // the file may not exist yet
			return strings.Contains(string(text), want) && (file != "json" || json.Valid(text))
		}, m)
	}
	ask(syscall.SIGUSR1, "data", "\n   State = MASTER\n")
	ask(syscall.SIGUSR2, "stats", "\n  Became master: 1\n")
	ask(36, "json", `"become_master":1`)
	better := b.machine("n2", 12)
	better.solovip(better.write("a.conf", strings.Replace(dumpConf, "advert_int 1", "priority 200", 1), 0o644))
	b.await(20*time.Second, "a better node has taken the address", func() bool { return better.has("192.168.69.100", "") && !m.has("192.168.69.100", "") }, m, better)
	ask(36, "json", `"master_priority":200`)
	m.stop()
	if _, err := os.Stat(filepath.Join(m.dir, "pid")); err == nil {
		t.Error("the file with the number is left")
	}
}
