package stories_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netns"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/vm"
	"github.com/solovip/solovip/lab/vmtest"
)

// The virtual machines for tests with virtual servers, because the host may have no IPVS. Each runs only for some
// minutes of its own time, so the tests are spread over two.
var (
	balancers = vmtest.Shared{Name: "balancers", Machine: balancingMachine()}
	directors = vmtest.Shared{Name: "directors", Machine: balancingMachine()}
)

func balancingMachine() vm.Machine {
	return vm.Machine{
		Modules:  []string{"ip_vs", "veth", "bridge"},
		Spare:    []string{"ip_vs_rr", "ip_vs_wrr", "ip_vs_wlc", "nf_conntrack", "iptable_nat", "nft_masq"},
		Programs: []string{"ip", "ipvsadm", "/usr/sbin/keepalived", "/usr/sbin/nginx", "/bin/bash"},
		Env:      []string{binaryEnv + "=/solovip"},
	}
}

// balanced runs a test in one of the machines. The machine has the binary under test.
func balanced(t *testing.T, machine *vmtest.Shared, story func(t *testing.T)) {
	t.Helper()
	load.Take(t, load.Emulator)
	if os.Getenv(binaryEnv) == "" {
		bin, err := binary()
		if err != nil {
			t.Fatal(err)
		}
		machine.Files = map[string]string{"/solovip": bin}
	}
	vmtest.Test(t, machine, story)
}

// inside calls f on a thread in the machine's namespace. Sockets that f opens stay in that namespace.
func (m *machine) inside(f func()) {
	m.b.t.Helper()
	m.b.inside(m.name, f)
}

// inside calls f in the network namespace of a machine, or of the switch "sw".
func (b *bench) inside(name string, f func()) {
	b.t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		ns, err := netns.GetFromName(b.ns(name))
		if err == nil {
			err = netns.Set(ns)
		}
		if err == nil {
			f()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		b.t.Fatalf("network namespace of %s: %v", name, err)
	}
}

// farm is a group of real servers on one machine.
type farm struct {
	m       *machine
	servers map[string]*http.Server
}

// newFarm returns a farm on a machine.
func newFarm(m *machine) *farm { return &farm{m, map[string]*http.Server{}} }

// up starts servers, each at its own address.
func (f *farm) up(addrs ...string) {
	f.m.b.t.Helper()
	for _, addr := range addrs {
		host, _, _ := strings.Cut(addr, ":")
		// The address may be there already.
		_ = exec.Command("ip", "-n", f.m.b.ns(f.m.name), "addr", "add", host+"/24", "dev", "eth0").Run()
		f.serve(addr)
	}
}

// serve starts a server that answers with the machine's name. addr may leave out the IP address.
func (f *farm) serve(addr string) {
	f.m.b.t.Helper()
	var l net.Listener
	var err error
	f.m.inside(func() { l, err = net.Listen("tcp4", addr) })
	if err != nil {
		f.m.b.t.Fatal(err)
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, f.m.name) })}
	f.servers[addr] = s
	f.m.b.t.Cleanup(func() { _ = s.Close() })
	go func() { _ = s.Serve(l) }() // until it is closed
}

// carries adds addresses to the machine for direct routing. The machine accepts packets for them, but does not answer
// ARP for them.
func (m *machine) carries(addrs ...string) {
	m.b.t.Helper()
	for _, addr := range addrs {
		m.b.run("ip", "-n", m.b.ns(m.name), "addr", "add", addr+"/32", "dev", "lo")
	}
	m.b.run("ip", "netns", "exec", m.b.ns(m.name), "sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
}

// down stops servers and closes their connections.
func (f *farm) down(addrs ...string) {
	for _, addr := range addrs {
		_ = f.servers[addr].Close()
	}
}

// table returns the sorted output of `ipvsadm -Sn` on the machine.
func (m *machine) table() []string {
	m.b.t.Helper()
	out, err := exec.Command("ip", "netns", "exec", m.b.ns(m.name), "ipvsadm", "-Sn").CombinedOutput()
	if err != nil {
		m.b.t.Fatalf("ipvsadm: %v: %s", err, out)
	}
	var lines []string
	for line := range strings.Lines(string(out)) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}

// look is the interval at which these tests poll.
const look = 300 * time.Millisecond

// become waits until the table is as expected.
func (m *machine) become(what string, table []string) {
	m.b.t.Helper()
	tick, late := time.NewTicker(look), time.After(20*time.Second)
	defer tick.Stop()
	for {
		is := m.table()
		if slices.Equal(is, table) {
			return
		}
		select {
		case <-tick.C:
		case <-late:
			m.b.t.Fatalf("%s: the table is\n%s\nwant\n%s\n%s", what, strings.Join(is, "\n"), strings.Join(table, "\n"), m.tail())
		}
	}
}

// checker starts the real keepalived, only for virtual servers.
func (m *machine) checker(conf string) {
	m.b.t.Helper()
	m.start("/usr/sbin/keepalived", "-n", "-l", "-D", "-C", "-f", conf, "-p", filepath.Join(m.dir, "k.pid"), "-c", filepath.Join(m.dir, "c.pid"))
}

// said returns the calls of the machine's scripts, in order for each real server and each quorum.
func (m *machine) said() map[string][]string {
	m.b.t.Helper()
	text, err := os.ReadFile(filepath.Join(m.dir, "said"))
	if err != nil {
		m.b.t.Fatal(err)
	}
	said := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		about := strings.Join(words[1:3], " ")
		said[about] = append(said[about], strings.Join(words, " "))
	}
	return said
}

// order returns the calls of the machine's scripts for a virtual server, in order and shortened.
func (m *machine) order(server string) (words []string) {
	m.b.t.Helper()
	text, err := os.ReadFile(filepath.Join(m.dir, "said"))
	if err != nil {
		m.b.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); f[1] == server {
			words = append(words, strings.Join(f[2:4], " "))
		}
	}
	return words
}

// inOrder has the calls of the scripts for tellConf's second virtual server. The test waits for each one.
var inOrder = []string{"12 up", "quorum up", "12 down", "quorum down", "12 up", "quorum up", "12 down", "quorum down"}

// tellScript records its arguments and its environment, without the shell's own variables.
const tellScript = `#!/bin/sh
echo "$# $* $(env | grep -vE '^(PWD|SHLVL|_|OLDPWD)=' | sort | tr '\n' ' ')" >>@DIR@/said
`

const tellConf = `global_defs {
    router_id d
    script_user root
    lvs_timeouts tcp 600
    lvs_notify_fifo @DIR@/fifo
}
virtual_server 10.2.0.100 80 {
    delay_loop 0.4
    lb_algo wrr
    lb_kind NAT
    protocol TCP
    quorum 2
    hysteresis 1
    quorum_up "@DIR@/tell web quorum up"
    quorum_down "@DIR@/tell web quorum down"
    sorry_server 10.2.0.99 80
    retry 1
    delay_before_retry 0.2
    connect_timeout 1
    real_server 10.2.0.11 80 {
        weight WEIGHT
        notify_up "@DIR@/tell web 11 up"
        notify_down "@DIR@/tell web 11 down"
        TCP_CHECK {
        }
    }
    real_server 10.2.0.12 80 {
        notify_up "@DIR@/tell web 12 up"
        notify_down "@DIR@/tell web 12 down"
        HTTP_GET {
            url {
                path /
                status_code 200
            }
        }
    }
    real_server 10.2.0.13 80 {
        inhibit_on_failure
        notify_up "@DIR@/tell web 13 up"
        notify_down "@DIR@/tell web 13 down"
        TCP_CHECK {
        }
    }
}
virtual_server 10.2.0.100 81 {
    delay_loop 0.4
    lb_algo rr
    lb_kind DR
    protocol TCP
    persistence_timeout 60
    alpha
    omega
    quorum_up "@DIR@/tell other quorum up"
    quorum_down "@DIR@/tell other quorum down"
    real_server 10.2.0.12 81 {
        notify_up "@DIR@/tell other 12 up"
        notify_down "@DIR@/tell other 12 down"
        TCP_CHECK {
            connect_port 80
            connect_timeout 1
            retry 0
        }
    }
}
`

const moreConf = `
virtual_server fwmark 7 {
    delay_loop 1
    lb_algo wlc
    lb_kind NAT
    real_server 10.2.0.14 80 {
        weight 3
    }
}
`

// TestVMTablesAsKeepalived takes keepalived and solovip through the same steps. After each step both kernels have the
// same table, line by line. At the end the same scripts were called in the same way, and the notify FIFOs have the same
// lines.
func TestVMTablesAsKeepalived(t *testing.T) {
	load.SearchOnly(t, load.Emulator)
	balanced(t, &balancers, func(t *testing.T) {
		b := newBench(t, "10.2.0")
		s := newFarm(b.machine("s", 10))
		const first, second, third = "10.2.0.11:80", "10.2.0.12:80", "10.2.0.13:80"
		s.up(first, second, third)
		theirs, ours := b.machine("k", 2), b.machine("d", 1)
		conf := func(m *machine, weight, more string) {
			m.write("a.conf", strings.ReplaceAll(tellConf, "WEIGHT", weight)+more, 0o644)
		}
		reload := func(weight, more string) {
			for _, m := range []*machine{theirs, ours} {
				conf(m, weight, more)
				m.signal(syscall.SIGHUP)
			}
		}
		var told []*pipeLines
		for _, m := range []*machine{theirs, ours} {
			told = append(told, readPipe(t, filepath.Join(m.dir, "fifo")))
			m.write("tell", tellScript, 0o755)
			conf(m, "1", "")
		}
		theirs.checker(filepath.Join(theirs.dir, "a.conf"))
		ours.solovip(filepath.Join(ours.dir, "a.conf"))
		before := []string{}
		for _, step := range []struct {
			what    string
			do      func()
			changes bool
		}{
			{"at the start", func() {}, true},
			{"one server is down", func() { s.down(third) }, true},
			{"two are down", func() { s.down(second) }, true},
			{"all are down", func() { s.down(first) }, true},
			{"one is up, too little for quorum", func() { s.up(third) }, false},
			{"two are up, too little for quorum and enough for the other", func() { s.up(second) }, true},
			{"all are up", func() { s.up(first) }, true},
			{"reloaded with another weight and another service", func() { reload("5", moreConf) }, true},
			{"reloaded back", func() { reload("1", "") }, true},
			{"reloaded with an error", func() { // keepalived would use the part that it can read
				conf(ours, "9", moreConf+"virtual_sever 10.2.0.100 82 {\n real_server 10.2.0.11 82 {\n }\n}\n")
				ours.signal(syscall.SIGHUP)
			}, false},
			{"stopped", func() { ours.stop(); theirs.stop() }, true},
		} {
			step.do()
			before = agree(t, step.what, ours, theirs, before, step.changes)
		}
		if got := ours.order("other"); !slices.Equal(got, inOrder) {
			t.Errorf("our scripts were called in the order %q, want %q", got, inOrder)
		}
		// keepalived does not wait for its scripts, so scripts that it calls at the same instant may write in any
		// order.
		want, is := theirs.said(), ours.said()
		var said [2]map[string][]string
		if len(want) == 0 {
			t.Error("keepalived called no script")
		}
		if d := cmp.Diff(want, is); d != "" {
			t.Errorf("the scripts were called so (-keepalived +ours):\n%s", d)
		}
		// Only keepalived reports this.
		reloadedAway := func(line string) bool { return strings.HasSuffix(line, "FWM 7 DOWN") }
		for i, lines := range told {
			said[i] = bySubject(slices.DeleteFunc(lines.list(), reloadedAway), " ")
		}
		if d := cmp.Diff(said[0], said[1]); d != "" || len(said[0]) == 0 {
			t.Errorf("the FIFOs were told so (-keepalived +ours):\n%s", d)
		}
	})
}

// agree waits until both machines have the same table and keep it. If the step changes the table, it has to differ from
// the one before.
func agree(t *testing.T, what string, ours, theirs *machine, before []string, changes bool) []string {
	t.Helper()
	const still = 1200 * time.Millisecond // longer than anything takes with these configurations
	tick, late := time.NewTicker(look), time.After(30*time.Second)
	defer tick.Stop()
	var was []string
	for since := time.Now(); ; {
		is, want := ours.table(), theirs.table()
		if !slices.Equal(is, want) || !slices.Equal(is, was) || changes == slices.Equal(is, before) {
			since, was = time.Now(), is
		}
		if time.Since(since) >= still {
			t.Logf("%s:\n%s", what, strings.Join(is, "\n"))
			return is
		}
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("%s: the table is\n%s\nkeepalived's is\n%s\n%s", what, strings.Join(is, "\n"), strings.Join(want, "\n"), ours.tail())
		}
	}
}
