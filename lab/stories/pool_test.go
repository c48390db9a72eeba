package stories_test

import (
	"bufio"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/lab/vmtest"
)

// pools is the machine of the stories in which what solovip says of a pool is compared with what a client gets.
var pools = func() *vmtest.Shared {
	m := balancingMachine()
	m.Modules = append(m.Modules, "ipip")
	return &vmtest.Shared{Name: "pools", Machine: m}
}()

const poolVIP = "10.2.0.100"

// pool is a director with the VIP, a client, and the servers s1, s2 and s3. They answer with their names, on TCP 80 and UDP 7000.
type pool struct {
	t       *testing.T
	d, c    *machine
	servers map[string]*farm
}

func newPool(t *testing.T) *pool {
	t.Helper()
	b := newBench(t, "10.2.0")
	p := &pool{t: t, d: b.machine("d", 1), c: b.machine("c", 9), servers: map[string]*farm{}}
	b.run("ip", "-n", b.ns("d"), "addr", "add", poolVIP+"/32", "dev", "eth0")
	for i := 1; i <= 3; i++ {
		s := newFarm(b.machine(fmt.Sprint("s", i), 10+i))
		s.m.carries(poolVIP)
		s.serve(":80")
		s.m.echoesName(poolVIP + ":7000")
		p.servers[s.m.name] = s
	}
	return p
}

// poolConf returns a virtual server with s1 and s2. The lines come before them, and prefix is the start of their addresses.
func poolConf(service, lines, prefix string) string {
	address, port, _ := strings.Cut(service, " ")
	text := fmt.Sprintf("virtual_server %s %s {\nlb_algo rr\ndelay_loop 1\nretry 0\n%s\n", address, port, lines)
	for _, host := range []string{"11", "12"} {
		text += fmt.Sprintf("real_server %s%s %s {\nTCP_CHECK {\nconnect_port 80\n}\n}\n", prefix, host, port)
	}
	return text + "}\n"
}

func (p *pool) start(conf string) { p.d.solovip(p.d.write("a.conf", conf, 0o644)) }

// echoesName answers each datagram with the machine's name.
func (m *machine) echoesName(addr string) {
	m.b.t.Helper()
	var conn net.PacketConn
	var err error
	m.inside(func() { conn, err = new(net.ListenConfig).ListenPacket(m.b.t.Context(), "udp4", addr) })
	if err != nil {
		m.b.t.Fatal(err)
	}
	m.b.t.Cleanup(func() { _ = conn.Close() })
	go func() {
		for buf := make([]byte, 16); ; {
			_, from, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = conn.WriteTo([]byte(m.name), from) // the client notices
		}
	}()
}

// flow returns a function that sends a datagram from one port, and returns who answers; empty: nobody.
func (p *pool) flow() func() string {
	p.t.Helper()
	var conn net.Conn
	var err error
	p.c.inside(func() { conn, err = new(net.Dialer).DialContext(p.t.Context(), "udp4", poolVIP+":7000") })
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = conn.Close() })
	return func() string {
		buf := make([]byte, 16)
		_ = conn.SetDeadline(time.Now().Add(time.Second)) // any error here means that nobody answers
		_, _ = conn.Write([]byte("who"))
		n, _ := conn.Read(buf)
		return string(buf[:n])
	}
}

// serves waits until new connections to addr go to these servers, and to no other.
func (p *pool) serves(addr string, names ...string) {
	p.t.Helper()
	p.d.b.await(await.Patience, fmt.Sprint(addr, " is served by ", names), func() bool {
		seen := map[string]bool{}
		for range 4 {
			seen[p.fetch(addr)] = true
		}
		return slices.Equal(slices.Sorted(maps.Keys(seen)), names)
	}, p.d)
}

// fetch is as machine.fetch, for both address families.
func (p *pool) fetch(addr string) string {
	var conn net.Conn
	var err error
	p.c.inside(func() { conn, err = (&net.Dialer{Timeout: 2 * time.Second}).DialContext(p.t.Context(), "tcp", addr) })
	if err != nil {
		return ""
	}
	defer conn.Close()
	who, _ := connection{conn, bufio.NewReader(conn)}.ask() // empty if nobody answers
	return who
}

// says waits until the status has that verdict, and its JSON that text.
func (p *pool) says(verdict, text string) {
	p.t.Helper()
	p.d.b.await(await.Patience, verdict+": "+text, func() bool {
		out, _ := p.d.command("status") // the daemon may be starting
		return strings.HasPrefix(out, verdict) && strings.Contains(p.d.says("--json"), text)
	}, p.d)
}

// TestVMStatusOfAPool has a quorum of 2, with and without a sorry server.
func TestVMStatusOfAPool(t *testing.T) {
	balanced(t, pools, func(t *testing.T) {
		t.Helper()
		p := newPool(t)
		const lines = "protocol TCP\nlb_kind DR\nquorum 2\n"
		p.start(poolConf(poolVIP+" 80", lines+"sorry_server 10.2.0.13 80", "10.2.0."))
		p.serves(poolVIP+":80", "s1", "s2")
		p.says("OK", "")
		p.servers["s1"].down(":80")
		p.serves(poolVIP+":80", "s3")
		p.says("DEGRADED", "virtual server 10.2.0.100 80 TCP has lost its quorum: the sorry server gets the connections")
		p.d.write("a.conf", poolConf(poolVIP+" 80", lines, "10.2.0."), 0o644)
		p.d.must("node", "--reload")
		p.serves(poolVIP+":80", "s2")
		p.says("DEGRADED", "has lost its quorum: the remaining real servers get the connections")
		p.servers["s2"].down(":80")
		p.serves(poolVIP+":80", "")
		p.says("DEGRADED", "virtual server 10.2.0.100 80 TCP cannot serve clients")
		p.servers["s1"].serve(":80")
		p.servers["s2"].serve(":80")
		p.serves(poolVIP+":80", "s1", "s2")
		p.says("OK", "")
	})
}

// TestVMDrainWaits: a UDP flow and a persistent client outlast weight 0, and the operator learns of both. With
// lvs_expire_nodest_conn a flow leaves a dead server.
func TestVMDrainWaits(t *testing.T) {
	balanced(t, pools, func(t *testing.T) {
		t.Helper()
		p := newPool(t)
		setting := func() string {
			out, err := exec.CommandContext(t.Context(), "ip", "netns", "exec", p.d.b.ns("d"), "sysctl", "-n", "net.ipv4.vs.expire_nodest_conn").Output()
			return fmt.Sprint(strings.TrimSpace(string(out)), " ", err)
		}
		p.start("global_defs {\nlvs_expire_nodest_conn\n}\n" + poolConf(poolVIP+" 7000", "protocol UDP\nlb_kind DR", "10.2.0.") +
			poolConf(poolVIP+" 80", "protocol TCP\nlb_kind DR\npersistence_timeout 600", "10.2.0."))
		p.d.b.await(await.Patience, "the table is complete", func() bool { return len(p.d.table()) == 6 }, p.d)
		ask, flowsTo, tiedTo := p.flow(), "", ""
		p.d.b.await(await.Patience, "servers answer", func() bool {
			flowsTo, tiedTo = ask(), p.fetch(poolVIP+":80")
			return flowsTo != "" && tiedTo != ""
		}, p.d)
		other := map[string]string{"s1": "s2", "s2": "s1"}
		drain := func(name, port string, code int, text string) {
			t.Helper()
			if out, got := p.d.command("lvs", "drain", "--wait", "0s", p.servers[name].m.addr+port); got != code || !strings.Contains(out, text) {
				t.Errorf("drain of %s%s exits with %d, want %d and %q:\n%s", name, port, got, code, text, out)
			}
		}
		drain(flowsTo, ":7000", 3, "still has flows (1)")
		drain(tiedTo, ":80", 3, "persistent clients (1)")
		if list := p.d.must("lvs", "list"); !strings.Contains(list, " 1 flow ") || !strings.Contains(list, ", 1 persistent") {
			t.Errorf("lvs list says\n%s", list)
		}
		p.serves(poolVIP+":80", tiedTo)
		p.d.b.await(await.Patience, "the flow stays with the drained server", func() bool { return ask() == flowsTo }, p.d)
		drain(other[flowsTo], ":7000", 0, "is drained")
		p.d.must("lvs", "enable", p.servers[other[flowsTo]].m.addr)

		p.servers[flowsTo].down(":80")
		p.d.b.await(await.Patience, "the flow leaves the dead server", func() bool { return ask() == other[flowsTo] }, p.d)
		p.d.stop()
		if got := setting(); got != "0 <nil>" {
			t.Errorf("after the stop expire_nodest_conn is %s, want 0", got)
		}
	})
}

// TestVMTunnelAndIPv6 sends a client through a tunnel, and over IPv6, before and after a server dies.
func TestVMTunnelAndIPv6(t *testing.T) {
	balanced(t, pools, func(t *testing.T) {
		t.Helper()
		p := newPool(t)
		b := p.d.b
		for name, host := range map[string]string{"d": "1", "c": "9", "s1": "11", "s2": "12"} {
			b.run("ip", "-n", b.ns(name), "addr", "add", "fd02::"+host+"/64", "dev", "eth0", "nodad")
		}
		// As an instance adds it. A preferred VIP would be the source of the checks, and the servers would keep their answers.
		b.run("ip", "-n", b.ns("d"), "addr", "add", "fd02::100/128", "dev", "eth0", "nodad", "preferred_lft", "0")
		six := map[string]*http.Server{}
		for _, name := range []string{"s1", "s2"} {
			b.run("ip", "-n", b.ns(name), "addr", "add", "fd02::100/128", "dev", "lo")
			b.run("ip", "-n", b.ns(name), "link", "set", "tunl0", "up")
			b.run("ip", "netns", "exec", b.ns(name), "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.tunl0.rp_filter=0")
			six[name] = p.servers[name].m.servesIPv6()
		}
		p.start(poolConf(poolVIP+" 80", "protocol TCP\nlb_kind TUN", "10.2.0.") + poolConf("fd02::100 80", "protocol TCP\nlb_kind DR", "fd02::"))
		p.serves(poolVIP+":80", "s1", "s2")
		p.serves("[fd02::100]:80", "s1", "s2")
		p.servers["s1"].down(":80")
		_ = six["s2"].Close()
		p.serves(poolVIP+":80", "s2")
		p.serves("[fd02::100]:80", "s1")
		if said := p.d.says(); !strings.Contains(oneLine(said), "cannot connect to [fd02::12]:80: connection refused") {
			t.Errorf("the check over IPv6 has not reached the server:\n%s", said)
		}
	})
}

// servesIPv6 starts a server on port 80 that answers with the machine's name.
func (m *machine) servesIPv6() *http.Server {
	m.b.t.Helper()
	var l net.Listener
	var err error
	m.inside(func() { l, err = new(net.ListenConfig).Listen(m.b.t.Context(), "tcp6", "[::]:80") })
	if err != nil {
		m.b.t.Fatal(err)
	}
	s := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, m.name) })}
	m.b.t.Cleanup(func() { _ = s.Close() })
	go func() { _ = s.Serve(l) }() // until it is closed
	return s
}
