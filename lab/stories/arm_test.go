package stories_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestWitnessOnARM: the witness from the package for 32-bit ARM votes. Without its vote n2 could not take over.
func TestWitnessOnARM(t *testing.T) {
	t.Parallel()
	load.Take(t, load.BootedHosts)
	needs.Programs(t, "qemu-arm")
	b := newBench(t, "10.94.0")
	dist := filepath.Join(b.dir, "dist")
	b.run("dpkg-deb", "-x", filepath.Join(downloads(t), "solovip_1.1.0_armhf.deb"), dist)
	n1, n2, w1 := b.machine("n1", 11), b.machine("n2", 12), b.machine("w1", 13)
	key := b.meshKey()
	conf := func(m *machine, priority int) string {
		return m.write("a.conf", fmt.Sprintf(returnedConf, "node n1 10.94.0.11\nnode n2 10.94.0.12\nwitness w1 10.94.0.13", key, priority, "10.94.0.100"), 0o644)
	}
	w1.start("qemu-arm", filepath.Join(dist, "usr/bin/solovip"), "witness", "-f", conf(w1, 100), "--run-dir", w1.dir+"/run", "--state-dir", w1.dir+"/state")
	n1.solovip(conf(n1, 150))
	n2.solovip(conf(n2, 100))
	b.await(2*time.Minute, "n1 holds the address", func() bool { return n1.has("10.94.0.100", "") }, n1, n2, w1)
	n1.powerOff()
	b.await(time.Minute, "n2 takes over", func() bool { return n2.has("10.94.0.100", "") }, n2, w1)
}
