package stories_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

const replacedConf = `vrrp_script ready {
    script "@DIR@/ready"
    interval 1
    timeout 10
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {
        10.98.0.100/24
    }
    track_script {
        ready
    }
}
`

// TestScriptIsReplaced: while somebody replaces a tracked script, it cannot be run. The address stays meanwhile, as with
// keepalived. The result of the new script counts.
func TestScriptIsReplaced(t *testing.T) {
	t.Parallel()
	const vip = "10.98.0.100"
	b := newBench(t, "10.98.0")
	m := b.machine("n1", 11)
	m.write("ready", "#!/bin/sh\n", 0o755)
	m.solovip(m.write("a.conf", replacedConf, 0o644))
	b.await(20*time.Second, "the address", func() bool { return m.has(vip, "") }, m)
	if err := os.Remove(filepath.Join(m.dir, "ready")); err != nil {
		t.Fatal(err)
	}
	b.await(20*time.Second, "a run without the script", func() bool { return m.told("its last result stays valid") > 0 }, m)
	if m.told("MASTER -> FAULT") > 0 {
		t.Error("the address was given up because the script was not there")
	}
	m.write("ready", "#!/bin/sh\nexit 1\n", 0o755)
	b.await(20*time.Second, "no address", func() bool { return !m.has(vip, "") }, m)
}
