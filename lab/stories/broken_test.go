package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

const brokenConf = `
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority @PRIORITY@
    virtual_ipaddress {
        192.168.67.100
        192.168.67.@LAST@
    }
}
vrrp_instance VI_2 {
    interface eth0
    virtual_router_id 52
    priority @PRIORITY@
    virtual_ipaddress {
        192.168.67.102
    }
}
`

// TestTypingErrorInAnAddress: a node starts although an address has a typing error. Its other instance is as always. The
// one with the error serves the remaining address while nobody else does, and lets go of it for a keepalived of lower
// priority whose list is complete. The corrected file makes it the master again.
func TestTypingErrorInAnAddress(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.67")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	conf := func(priority, last string) string {
		return strings.NewReplacer("@PRIORITY@", priority, "@LAST@", last).Replace(brokenConf)
	}
	n1.solovip(n1.write("a.conf", conf("150", "300"), 0o644))
	b.await(await.Patience, "n1 serves what it has", func() bool { return n1.has("192.168.67.100", "") && n1.has("192.168.67.102", "") }, n1)
	n2.keepalived(n2.write("a.conf", conf("50", "101"), 0o644))
	b.await(await.Patience, "n2 serves both addresses of VI_1", func() bool {
		return n2.has("192.168.67.100", "") && n2.has("192.168.67.101", "") && !n1.has("192.168.67.100", "")
	}, n1, n2)
	if !n1.has("192.168.67.102", "") || n2.has("192.168.67.102", "") {
		t.Error("the error concerns the sound instance, too")
	}
	n1.write("a.conf", conf("150", "101"), 0o644)
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "n1 serves all", func() bool {
		return n1.has("192.168.67.100", "") && n1.has("192.168.67.101", "") && !n2.has("192.168.67.100", "")
	}, n1, n2)
	n2.stop()
	n1.stop()
	if log, err := os.ReadFile(filepath.Join(n1.dir, "log")); err != nil || !strings.Contains(string(log),
		"goes on without the broken parts") {
		t.Errorf("the log does not tell it: %v", err)
	}
}

// TestInstanceIsLeftOut: a node starts without an instance that cannot run. Its status says so, and it keeps the instance's service
// stopped, because another node may run it. After the file is corrected, it takes the claim and starts the service.
func TestInstanceIsLeftOut(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.67")
	n1 := b.machine("n1", 11)
	runs := filepath.Join(n1.dir, "runs")
	conf := strings.NewReplacer("@PRIORITY@", "150", "@LAST@", "101").Replace(brokenConf) +
		fmt.Sprintf("guard web {\n protects VI_1\n start \"/bin/touch %s\"\n stop \"/bin/rm -f %[1]s\"\n status \"/bin/test -e %[1]s\"\n}\n", runs)
	running := func() bool { _, err := os.Stat(runs); return err == nil }
	n1.solovip(n1.write("a.conf", strings.Replace(conf, "virtual_router_id 51", "virtual_router_id 510", 1), 0o644))
	b.await(await.Patience, "n1 serves the sound instance", func() bool { return n1.has("192.168.67.102", "") }, n1)
	n1.write("runs", "", 0o644)
	b.await(await.Patience, "the service is stopped", func() bool { return !running() }, n1)
	if text, _ := n1.command("status"); !strings.Contains(text, "VI_1 was skipped") {
		t.Errorf("the status does not tell it:\n%s", text)
	}
	n1.write("a.conf", conf, 0o644)
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "n1 serves all", func() bool { return n1.has("192.168.67.100", "") && running() }, n1)
	n1.stop()
}

// TestReloadNamesTheOwnAddress: by mistake a reload makes a virtual address of the host's own. It is refused, and the host keeps
// its address. An address that an operator has added by hand may become a virtual one.
func TestReloadNamesTheOwnAddress(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.67")
	n1 := b.machine("n1", 11)
	conf := func(last string) string {
		return strings.NewReplacer("@PRIORITY@", "150", "@LAST@", last).Replace(brokenConf)
	}
	n1.solovip(n1.write("a.conf", conf("101"), 0o644))
	b.await(await.Patience, "n1 serves all", func() bool { return n1.has("192.168.67.101", "") }, n1)
	n1.write("a.conf", conf("11/24"), 0o644)
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "the reload is refused", func() bool {
		text, _ := n1.command("status")
		return strings.Contains(text, "the last reload was refused")
	}, n1)
	b.run("ip", "-n", b.ns(n1.name), "address", "add", "192.168.67.103/24", "dev", "eth0")
	n1.write("a.conf", conf("103/24"), 0o644)
	n1.signal(syscall.SIGHUP)
	b.await(await.Patience, "the reload is done", func() bool { return !n1.has("192.168.67.101", "") }, n1)
	n1.stop()
	if !n1.has("192.168.67.11", "") || n1.has("192.168.67.103", "") {
		t.Errorf("after the stop the host does not have just its own address\n%s", n1.tail())
	}
}
