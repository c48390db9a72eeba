package stories_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/load"
)

// TestAnInterfaceForEachInstance is a router with an instance and a route on each of 200 networks. All instances move to the
// preferred node, which is then reloaded and upgraded. No worker hangs, and the holder keeps each claim with its token. The test
// needs both processors, so it runs alone.
func TestAnInterfaceForEachInstance(t *testing.T) {
	load.Take(t, load.Exclusive)
	const networks = 200
	net := newBench(t, "10.96.0")
	n1, n2 := net.machine("n1", 11), net.machine("n2", 12)
	each := func(line string) string {
		var all strings.Builder
		for i := range networks {
			all.WriteString(strings.ReplaceAll(line, "#", fmt.Sprint(i)) + "\n")
		}
		return all.String()
	}
	net.run("ip", "-n", net.ns(n1.name), "-batch", n1.write("links", each("link add v# type veth peer name v# netns "+net.ns(n2.name)), 0o644))
	for i, m := range []*machine{n1, n2} {
		net.run("ip", "-n", net.ns(m.name), "-batch", m.write("addresses", each(fmt.Sprintf("address add 172.20.#.%d/24 dev v#\nlink set v# up", 11+i)), 0o644))
	}
	blocks := leaseBlocks(net, n1, n2)
	start := func(m *machine, priority int) {
		m.solovip(m.write("a.conf", blocks+each(fmt.Sprintf("vrrp_instance VI_# {\ninterface v#\nvirtual_router_id 1\npriority %d\nadvert_int 2\n"+
			"virtual_ipaddress {\n10.#.1.1/24\n}\nvirtual_routes {\n172.21.#.0/24 via 172.20.#.1 dev v#\n}\n}", priority)), 0o644))
	}
	// The status also has the tokens that n2 last reported. Those may lag behind, so only the holder's own are compared.
	tokens := func() (held []int) {
		s, _ := n1.status()
		for _, c := range s.Claims {
			held = append(held, c.Token)
		}
		return held
	}
	settled := func() bool { _, code := n1.command("status"); return code == 0 }
	start(n2, 100)
	n2.holdsAll(networks)
	start(n1, 200)
	n1.holdsAll(networks)
	net.await(time.Minute, "all is well after the move", settled, n1, n2)
	before := tokens()
	n1.must("node", "--reload")
	n1.must("node", "--take-over")
	net.await(time.Minute, "all is well after the take-over", settled, n1, n2)
	if after := tokens(); len(before) < networks || !slices.Equal(after, before) {
		t.Errorf("the tokens were %v, and are %v", before, after)
	}
	log, err := os.ReadFile(filepath.Join(n1.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	if bad := regexp.MustCompile(`.*(a worker process is not responding|releasing the VIP|somebody has changed).*`).Find(log); bad != nil {
		t.Errorf("n1 says: %s", bad)
	}
}

// TestMemberWithoutItsAddress starts a member before DHCP has answered, and later kills its worker while the host has a wrong
// address. Both times the daemon stays, says what it waits for, and takes part when the address is there.
func TestMemberWithoutItsAddress(t *testing.T) {
	t.Parallel()
	net := newBench(t, "10.96.1")
	n1, n2 := net.machine("n1", 11), net.machine("n2", 12)
	conf := leaseBlocks(net, n1, n2) + "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.96.1.100/24\n}\n}\n" +
		"guard web {\nprotects VI_1\nstart \"/bin/touch @DIR@/runs\"\nstop \"/bin/rm -f @DIR@/runs\"\nstatus \"/bin/test -e @DIR@/runs\"\n}\n"
	address := func(verb, a string) { net.run("ip", "-n", net.ns(n1.name), "address", verb, a+"/24", "dev", "eth0") }
	waits := func(text string) {
		net.await(20*time.Second, "n1 says: "+text, func() bool {
			out, code := n1.command("status")
			return code != 0 && strings.Contains(oneLine(out), text)
		}, n1)
	}
	well := func() bool { _, code := n1.command("status"); return code == 0 }
	address("delete", n1.addr)
	n1.solovip(n1.write("a.conf", conf, 0o644))
	n2.solovip(n2.write("a.conf", conf, 0o644))
	waits("this host has no IP address yet")
	runs := n1.write("runs", "", 0o644)
	net.await(20*time.Second, "a service that the boot has started is stopped", func() bool { _, err := os.Stat(runs); return err != nil }, n1)
	n1.write("a.conf", conf+"vrrp_instance VI_2 {\n", 0o644)
	n1.signal(syscall.SIGHUP)
	net.await(20*time.Second, "half a file is refused", func() bool { return strings.Contains(n1.tail(), "the previous one stays in effect") }, n1)
	if out, code := n1.command("node", "--reload"); code == 0 || !strings.Contains(out, "reload refused") {
		t.Errorf("a reload of half a file: %d, %s", code, out)
	}
	n1.write("a.conf", conf, 0o644)
	if out, code := n1.command("node", "--reload"); code != 0 {
		t.Errorf("a reload: %d, %s", code, out)
	}
	address("add", n1.addr)
	net.await(time.Minute, "all is well after the start", well, n1, n2)

	address("delete", n1.addr)
	address("add", "10.96.1.77")
	if err := syscall.Kill(n1.worker(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	waits("waiting for 10.96.1.11, the address of n1")
	net.await(time.Minute, "only n2 holds", func() bool { return n2.has("10.96.1.100", "") && !n1.has("10.96.1.100", "") }, n1, n2)
	address("delete", "10.96.1.77")
	address("add", n1.addr)
	net.await(time.Minute, "all is well after the crash", well, n1, n2)

	address("delete", n1.addr)
	net.await(time.Minute, "the status begins with the cause", func() bool {
		out, _ := n1.command("status")
		first, _, _ := strings.Cut(out, "\n")
		if strings.HasPrefix(first, "DOWN") && !strings.Contains(first, "has lost 10.96.1.11") {
			t.Errorf("the status is\n%s", out)
		}
		return strings.HasPrefix(first, "DOWN")
	}, n1)
	n1.stop()
}

// TestStopWhileWaitingForTheAddress: a node that waits for its address removes at its stop what the worker before it has left.
func TestStopWhileWaitingForTheAddress(t *testing.T) {
	t.Parallel()
	net := newBench(t, "10.96.2")
	n1, n2 := net.machine("n1", 11), net.machine("n2", 12)
	conf := leaseBlocks(net, n1, n2) + "static_ipaddress {\n10.96.3.1/24 dev eth0\n}\n" +
		"vrrp_instance VI_1 {\ninterface eth0\nuse_vmac\nvirtual_router_id 51\nvirtual_ipaddress {\n10.96.2.100/24\n}\n}\n"
	says := func(text string) func() bool {
		return func() bool { out, _ := n1.command("status"); return strings.Contains(out, text) }
	}
	n1.solovip(n1.write("a.conf", conf, 0o644))
	// A worker that dies before it is ready is not replaced. It is ready when it answers after the start of its instances.
	net.await(20*time.Second, "its instance has started", func() bool { return n1.told("INIT -> BACKUP") > 0 }, n1)
	net.await(20*time.Second, "it is ready", says("VI_1"), n1)
	net.run("ip", "-n", net.ns(n1.name), "address", "delete", n1.addr+"/24", "dev", "eth0")
	if err := syscall.Kill(n1.worker(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	net.await(20*time.Second, "it waits", says("waiting for 10.96.2.11"), n1)
	n1.stop()
	if exec.Command("ip", "-n", net.ns(n1.name), "link", "show", "vrrp.51").Run() == nil || n1.has("10.96.3.1", "") {
		t.Errorf("the interface or the static address is left\n%s", n1.tail())
	}
}
