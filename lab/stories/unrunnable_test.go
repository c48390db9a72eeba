package stories_test

import (
	"fmt"
	"testing"
	"time"
)

// TestScriptCannotRun: a tracked script that does not run would not notice a failed service, so no node says OK. That holds
// for one that is disabled at the start, and for one that breaks later. The VIP stays, as with keepalived.
func TestScriptCannotRun(t *testing.T) {
	t.Parallel()
	const vip, sound, fromWindows = "10.98.0.100", "#!/bin/sh\n", "#!/bin/sh\r\n"
	const script = "vrrp_script ready {\nscript @DIR@/ready\ntimeout 10\n}\n"
	const lines = "virtual_ipaddress {\n" + vip + "/24\n}\ntrack_script {\nready\n}"
	b := newBench(t, "10.98.0")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	both, blocks := []*machine{n1, n2}, leaseBlocks(b, n1, n2)
	n1.write("ready", fromWindows, 0o755)
	n2.write("ready", sound, 0o755)
	for i, m := range both {
		m.solovip(m.write("a.conf", blocks+script+fmt.Sprintf(lackConf, 150-50*i, lines), 0o644))
	}
	b.await(time.Minute, "n1 has the VIP", func() bool { return n1.has(vip, "") }, both...)
	allSay(both, "DEGRADED: n1: script ready is disabled", "solovip reload")

	n1.write("ready", sound, 0o755)
	n1.must("node", "--reload")
	b.await(20*time.Second, "the first result", func() bool { return n1.told("VRRP_Script(ready) succeeded") > 0 }, n1)
	allSay(both, "OK: ")

	n1.write("ready", fromWindows, 0o755)
	allSay(both, "DEGRADED: n1: script ready cannot be started")
	n1.write("ready", "\x7fELF, cut short", 0o755)
	b.await(20*time.Second, "the new cause in the log", func() bool { return n1.told("exec format error") > 0 }, n1)
	n1.write("ready", sound, 0o755)
	allSay(both, "OK: ")
	if n1.told("a tracked script cannot be run") == 0 || n1.told("MASTER -> ") > 0 {
		t.Errorf("want a warning in the log, and no release of the VIP\n%s", n1.tail())
	}
}
