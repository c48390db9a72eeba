package stories_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestBFDAsKeepalived starts a router and then silences it. Under solovip and under keepalived, everything that tracks
// the BFD session reports the same.
func TestBFDAsKeepalived(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "keepalived")
	b := newBench(t, "192.168.99")
	router := b.machine("r", 13)
	session := func(name string, self, neighbor *machine) string {
		return fmt.Sprintf("bfd_instance %s {\n neighbor_ip %s\n source_ip %s\n min_rx 100\n min_tx 100\n}\n", name, neighbor.addr, self.addr)
	}
	said := map[string]map[string][]string{}
	for i, name := range []string{"keepalived", "solovip"} {
		m := b.machine(name[:1], 11+i)
		lines := readPipe(t, filepath.Join(m.dir, "fifo"))
		conf := "global_defs {\n vrrp_notify_fifo @DIR@/fifo\n vrrp_notify_priority_changes\n}\n" + session("router", m, router)
		for j, how := range []string{"", "weight 30", "weight -30", "weight 0 reverse", "weight 15 reverse", "weight -15 reverse"} {
			conf += trackInstance(fmt.Sprintf("i%d", j), j+1, "track_bfd {\n router "+how+"\n }")
		}
		file := m.write("a.conf", conf, 0o644)
		if name == "solovip" {
			m.solovip(file)
		} else {
			m.start("keepalived", "-n", "-l", "-f", file, "-p", m.dir+"/k", "-r", m.dir+"/v", "-b", m.dir+"/b")
		}
		// The last line of each step is about the instance that has left FAULT: it has to wait for adverts first.
		master := func(instance string, times int) {
			t.Helper()
			line := fmt.Sprintf("INSTANCE %q MASTER 100", instance)
			b.await(await.Patience, name+" says "+line, func() bool { return lines.has(line, times) }, m)
			lines.still(b, m)
		}
		master("i3", 1)
		router.start("keepalived", "-n", "-l", "-f", router.write("a.conf", session("them", router, m), 0o644), "-p", router.dir+"/k", "-r", router.dir+"/v", "-b", router.dir+"/b")
		master("i0", 1)
		router.stop()
		master("i3", 2)
		said[name] = bySubject(lines.list(), `"`)
		m.stop()
	}
	for who, list := range said["keepalived"] {
		// keepalived starts with the priority from the file, solovip with the right one.
		if strings.Contains(list[0], "BACKUP_PRIORITY") {
			said["keepalived"][who] = list[1:]
		}
	}
	if len(said["keepalived"]) != 6 {
		t.Errorf("keepalived says %q", said["keepalived"])
	}
	if d := cmp.Diff(said["keepalived"], said["solovip"]); d != "" {
		t.Errorf("-keepalived +solovip:\n%s", d)
	}
}
