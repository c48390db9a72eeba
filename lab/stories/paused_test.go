package stories_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/vm"
	"github.com/solovip/solovip/lab/vmtest"
)

// These stories pause a virtual machine that holds the address, as a hypervisor does for a snapshot or a migration, until
// another node has taken over. Then two answer for the address. n1 is the virtual machine; n2, the witness w1 and the
// client c1 are namespaces on the same switch.

const (
	pausedVIP  = "10.93.0.100"
	pausedNode = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority %d
    advert_int 1
    virtual_ipaddress {
        10.93.0.100/24
    }
}
`
	pausedCluster = `cluster edge {
    node n1 10.93.0.11
    node n2 10.93.0.12
    insecure on
}
witness {
    endpoints http://10.93.0.13:2379
}
fencing {
    clear_after 1
}
`
)

// guest is a virtual machine on the bench's switch.
type guest struct {
	*vm.Running
	addr string
	mac  net.HardwareAddr
	from *machine // commands come from there
}

// guestShell makes the network, and gives a shell to everybody who connects.
const guestShell = `ip link set eth0 up && ip addr add $ADDR/24 dev eth0 && exec nc -ll -p 7000 -e /bin/sh`

// guest boots the virtual machine n1 with the last octet, and waits until it takes commands. The caller chooses the machine's
// architecture and files.
func (b *bench) guest(octet byte, from *machine, machine vm.Machine) *guest {
	b.t.Helper()
	g := &guest{addr: fmt.Sprintf("%s.%d", b.net, octet), mac: net.HardwareAddr{0x52, 0x54, 0, 0, 0, octet}, from: from}
	b.run("ip", "-n", b.ns("sw"), "tuntap", "add", "pn1", "mode", "tap")
	b.run("ip", "-n", b.ns("sw"), "link", "set", "pn1", "master", "br0", "up")
	machine.Modules = []string{"virtio_pci", "virtio_net", "nf_tables"}
	machine.Live = true
	machine.Taps = []vm.Tap{{Name: "pn1", MAC: g.mac}}
	machine.Under = []string{"nice", "-n", "-15", "ip", "netns", "exec", b.ns("sw")} // emulation is slow enough on an idle host
	machine.Env = []string{"ADDR=" + g.addr}
	machine.Command = []string{"sh", "-c", guestShell}
	ctx, cancel := context.WithCancel(context.Background())
	var err error
	if g.Running, err = machine.Start(ctx); err != nil {
		cancel()
		vmtest.Missing(b.t, err)
	}
	b.t.Cleanup(func() {
		if b.t.Failed() {
			b.t.Logf("log of n1:\n%s", g.run("tail -n 40 /lab/log"))
		}
		cancel()
		_, _ = g.Wait() // it was switched off
	})
	b.await(90*time.Second, "n1 boots", func() bool { return g.run("echo it lives") == "it lives\n" })
	return g
}

// run runs a command in the machine and returns its output; empty: it cannot be reached.
func (g *guest) run(command string) (out string) {
	g.from.inside(func() {
		conn, err := net.DialTimeout("tcp", g.addr+":7000", time.Second)
		if err != nil {
			return
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
			return
		}
		if _, err := io.WriteString(conn, command+"\nexit\n"); err != nil {
			return
		}
		text, _ := io.ReadAll(conn) // what came before an error is of use, too
		out = string(text)
	})
	return out
}

// duel is n1 and n2 with one of the programs, and a client that asks for the address all the time.
type duel struct {
	b          *bench
	n1         *guest
	n2, w1, c1 *machine
	answers    *answers
	coarse     bool // the client always asks seldom. Otherwise its packets take much of the emulated CPU
}

func newDuel(tb testing.TB) *duel {
	tb.Helper()
	b := newBench(tb, "10.93.0")
	bin, err := binary()
	if err != nil {
		tb.Fatal(err)
	}
	d := &duel{b: b, n2: b.machine("n2", 12), w1: b.machine("w1", 13), c1: b.machine("c1", 20)}
	needs.Programs(tb, "keepalived")
	d.n1 = b.guest(11, d.c1, vm.Machine{Programs: []string{"ip", "keepalived"}, Files: map[string]string{
		"/lab/solovip":         bin,
		"/lab/solovip.conf":    d.n2.write("n1.conf", pausedCluster+fmt.Sprintf(pausedNode, 150), 0o644),
		"/lab/keepalived.conf": d.n2.write("n1k.conf", fmt.Sprintf(pausedNode, 150), 0o644),
	}})
	theirs, err := net.ParseMAC(d.n2.mac())
	if err != nil {
		tb.Fatal(err)
	}
	d.answers = d.c1.asks(d.n1.mac, theirs)
	return d
}

// guestAnswers reports whether n1 answers for the address. A program that looked inside would take the emulated CPU from the daemon.
func (d *duel) guestAnswers() bool { return d.answers.speaks(d.n1.mac.String()) }

// start starts a program on both nodes: solovip or keepalived. n1 gets the address from n2, so the two know each other before the
// pause. Their first meeting keeps the emulated CPU busy for seconds.
func (d *duel) start(program string) {
	d.b.t.Helper()
	d.answers.seldom.Store(true)
	inGuest := "keepalived -n -l -P -f /lab/keepalived.conf"
	if program == "keepalived" {
		d.n2.keepalived(d.n2.write("k.conf", fmt.Sprintf(pausedNode, 100), 0o644))
	} else {
		url := "http://" + d.w1.addr + ":2379"
		d.w1.start("etcd", "--data-dir", filepath.Join(d.w1.dir, "etcd"), "--listen-client-urls", url, "--advertise-client-urls", url)
		d.n2.solovip(d.n2.write("a.conf", pausedCluster+fmt.Sprintf(pausedNode, 100), 0o644))
		// On a host that is busy the kernel there may take too long for the first answer. systemd would try again, too.
		inGuest = "until /lab/solovip node -f /lab/solovip.conf --run-dir /run/n --state-dir /lab/n; do sleep 1; done"
	}
	d.b.await(20*time.Second, "n2 holds the address", func() bool { return d.n2.has(pausedVIP, "") }, d.n2)
	d.n1.run(inGuest + " >/lab/log 2>&1 &")
	d.b.await(60*time.Second, "n1 holds the address", d.guestAnswers, d.n2)
}

// stop stops the program on both nodes.
func (d *duel) stop() {
	d.n2.stop()
	d.n1.run("killall solovip keepalived")
}

// pause pauses n1 until n2 has the address. It returns for how long two answer after that, and the hardware address of the
// one that falls silent. On a busy link, packets pile up for n1 meanwhile until there is no room for more.
func (d *duel) pause(busy bool) (both time.Duration, silent string) {
	d.b.t.Helper()
	d.b.await(60*time.Second, "n1 holds the address", func() bool { return d.guestAnswers() && !d.n2.has(pausedVIP, "") }, d.n2)
	d.answers.seldom.Store(!busy)
	if _, err := d.n1.Pause(); err != nil {
		d.b.t.Fatal(err)
	}
	d.b.await(30*time.Second, "n2 takes the address", func() bool { return d.n2.has(pausedVIP, "") }, d.n2)
	d.b.await(await.Patience, "n2 answers", func() bool { return d.answers.speaks(d.n2.mac()) }, d.n2)
	d.answers.seldom.Store(d.coarse)
	on, err := d.n1.Continue()
	if err != nil {
		d.b.t.Fatal(err)
	}
	d.b.await(30*time.Second, "only one answers", func() bool {
		both, silent = d.answers.both(on)
		return silent != ""
	}, d.n2)
	return both, silent
}

// answers are the packets by which somebody answers for the address, as the client's network card receives them.
type answers struct {
	seldom atomic.Bool // ask seldom: the questions to a machine that stands still pile up
	mu     sync.Mutex
	seen   map[string][]time.Time // by hardware address
}

// askedEvery is how often the client asks.
const askedEvery = 5 * time.Millisecond

// asks asks for the address until the test ends: everybody by ARP, and each of the hardware addresses by ICMP, as clients
// do that have asked before.
func (m *machine) asks(macs ...net.HardwareAddr) *answers {
	m.b.t.Helper()
	a := &answers{seen: map[string][]time.Time{}}
	var eth0 *net.Interface
	var conn *packet.Conn
	var err error
	m.inside(func() {
		if eth0, err = net.InterfaceByName("eth0"); err == nil {
			conn, err = packet.Listen(eth0, packet.Raw, unix.ETH_P_ALL, nil)
		}
	})
	if err != nil {
		m.b.t.Fatal(err)
	}
	done := make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() {
		_, _ = received(conn) // from now on the kernel notes when packets come
		frame := make([]byte, 2048)
		for {
			n, _, err := conn.ReadFrom(frame)
			if err != nil {
				return // the socket is closed
			}
			if at, err := received(conn); err == nil {
				a.hear(at, frame[:n])
			}
		}
	})
	work.Go(func() {
		tick := time.NewTicker(askedEvery)
		defer tick.Stop()
		for n := 0; ; n++ {
			select {
			case <-done:
				return
			case <-tick.C:
			}
			if a.seldom.Load() && n%20 != 0 {
				continue
			}
			// A question that is not sent is not answered.
			_, _ = conn.WriteTo(arpQuestion(eth0.HardwareAddr, m.addr), &packet.Addr{HardwareAddr: eth0.HardwareAddr})
			for _, mac := range macs {
				_, _ = conn.WriteTo(echoQuestion(eth0.HardwareAddr, mac, m.addr), &packet.Addr{HardwareAddr: mac})
			}
		}
	})
	m.b.t.Cleanup(func() {
		close(done)
		_ = conn.Close() // it was only a capture
		work.Wait()
	})
	return a
}

// received returns when the kernel received the packet that was read last. On a busy host it may be read much later.
func received(conn *packet.Conn) (time.Time, error) {
	const request = 0x8907 // SIOCGSTAMPNS, see socket(7)
	raw, err := conn.SyscallConn()
	if err != nil {
		return time.Time{}, err
	}
	var at unix.Timespec
	var errno unix.Errno
	err = raw.Control(func(fd uintptr) {
		_, _, errno = unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(&at)))
	})
	if errno != 0 {
		return time.Time{}, errno
	}
	return time.Unix(at.Unix()), err
}

// hear notes an ARP reply or an ICMP echo reply whose sender is the address.
func (a *answers) hear(at time.Time, f []byte) {
	if len(f) < 42 {
		return
	}
	vip := net.ParseIP(pausedVIP).To4()
	arp := f[12] == 8 && f[13] == 6 && f[21] == 2 && slices.Equal(f[28:32], vip)
	echo := f[12] == 8 && f[13] == 0 && f[23] == unix.IPPROTO_ICMP && f[34] == 0 && slices.Equal(f[26:30], vip)
	if !arp && !echo {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	mac := net.HardwareAddr(f[6:12]).String()
	a.seen[mac] = append(a.seen[mac], at)
}

// speaks reports whether this one has answered just now.
func (a *answers) speaks(mac string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := a.seen[mac]
	return len(all) > 0 && time.Since(all[len(all)-1]) < 200*time.Millisecond
}

// both returns for how long more than one has answered since then, and who fell silent first; empty: nobody was silent for
// a second yet.
func (a *answers) both(since time.Time) (both time.Duration, silent string) {
	const silence = time.Second
	a.mu.Lock()
	defer a.mu.Unlock()
	for mac, all := range a.seen {
		last := since
		for _, at := range all {
			if at.Sub(last) > silence {
				break
			}
			if at.After(last) {
				last = at
			}
		}
		if time.Since(last) > silence && (silent == "" || last.Sub(since) < both) {
			both, silent = last.Sub(since), mac
		}
	}
	return both, silent
}

// arpQuestion asks everybody who has the address.
func arpQuestion(from net.HardwareAddr, addr string) []byte {
	f := make([]byte, 42)
	copy(f, []byte{255, 255, 255, 255, 255, 255})
	copy(f[6:], from)
	copy(f[12:], []byte{8, 6, 0, 1, 8, 0, 6, 4, 0, 1})
	copy(f[22:], from)
	copy(f[28:], net.ParseIP(addr).To4())
	copy(f[38:], net.ParseIP(pausedVIP).To4())
	return f
}

// echoQuestion is a ping to the address at one hardware address.
func echoQuestion(from, to net.HardwareAddr, addr string) []byte {
	f := make([]byte, 42)
	copy(f, to)
	copy(f[6:], from)
	copy(f[12:], []byte{8, 0, 0x45, 0, 0, 28, 0, 0, 0, 0, 64, unix.IPPROTO_ICMP})
	copy(f[26:], net.ParseIP(addr).To4())
	copy(f[30:], net.ParseIP(pausedVIP).To4())
	f[34] = 8
	putChecksum(f[14:34], 10)
	putChecksum(f[34:], 2)
	return f
}

// putChecksum puts the checksum of RFC 1071 at this offset, which is zero.
func putChecksum(b []byte, at int) {
	var sum uint32
	for i := 0; i < len(b); i += 2 {
		sum += uint32(b[i])<<8 | uint32(b[i+1])
	}
	sum = sum>>16 + sum&0xffff
	sum += sum >> 16
	b[at], b[at+1] = byte(^sum>>8), byte(^sum)
}

// TestPausedHolder pauses the holder until another node has taken over. When it goes on, it still believes that it holds
// the address. It has to find out and fall silent, and the other node goes on.
func TestPausedHolder(t *testing.T) {
	load.Take(t, load.Exclusive)
	d := newDuel(t)
	d.coarse = true
	d.start("solovip")
	d.b.await(await.Patience, "n2 knows that n1 holds", func() bool { return d.n2.told("holder=n1") > 0 }, d.n2)
	both, silent := d.pause(false)
	t.Logf("two answered for %v", both.Round(time.Millisecond))
	if silent != d.n1.mac.String() {
		t.Errorf("%s fell silent, want n1, %v", silent, d.n1.mac)
	}
	// An emulated machine is slow, and so is a busy host. Nobody told n1 if it answered until its permission ended: 2.8 s.
	if both > 2*time.Second {
		t.Errorf("two answered for %v", both)
	}
}

// BenchmarkPausedHolder measures how long two answer for the address after the holder was paused, beside keepalived. The
// link is idle or busy meanwhile.
//
//	go test ./lab/stories -run - -bench PausedHolder
func BenchmarkPausedHolder(b *testing.B) {
	d := newDuel(b)
	for _, program := range []string{"keepalived", "solovip"} {
		d.start(program)
		for _, link := range []string{"idle", "busy"} {
			b.Run(program+"/"+link, func(b *testing.B) {
				var all []time.Duration
				for b.Loop() {
					for range 10 {
						both, _ := d.pause(link == "busy")
						all = append(all, both)
					}
				}
				slices.Sort(all)
				b.ReportMetric(float64(all[len(all)/2].Microseconds())/1000, "median-ms")
				b.ReportMetric(float64(all[len(all)-1].Microseconds())/1000, "longest-ms")
				b.ReportMetric(0, "ns/op")
			})
		}
		d.stop()
	}
}
