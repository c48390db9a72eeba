package gate

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

const conntrackRule = `add table inet wall; add chain inet wall in { type filter hook input priority 0; }
add rule inet wall in ct state established,related accept`

// BenchmarkPacket reports the CPU time that rules add to a packet, compared with a host that has none, as under keepalived.
// The hosts take turns in short rounds, so a busy machine slows all alike. Each figure is the median of the rounds.
//
// One thread is client and server, and the kernel delivers a packet while it is sent. A kernel that accounts for the time of
// interrupts by itself (CONFIG_IRQ_TIME_ACCOUNTING) leaves the receiving side out.
func BenchmarkPacket(b *testing.B) {
	released := releasedHolder(b)
	present := buildHolder(b, "../..")
	for _, c := range []struct {
		name  string
		first netip.Addr // of the VIPs
		count int
		ends  ends
	}{
		{"1 VIP", vip, 1, ends{clientAddr, vip}},
		{"1000 VIPs", vip, 1000, ends{clientAddr, vip}},
		{"another address", vip, 1, ends{clientAddr, vip2}},
		{"IPv6", vip6, 1, ends{netip.MustParseAddr("fd09::2"), vip6}},
	} {
		b.Run(c.name, func(b *testing.B) {
			vips := []netip.Addr{c.first}
			for len(vips) < c.count {
				vips = append(vips, vips[len(vips)-1].Next())
			}
			hosts := map[string]exchange{
				"bare":      newExchange(b, c.ends, func() {}),
				"conntrack": newExchange(b, c.ends, func() { nft(b, conntrackRule) }),
				"release":   newExchange(b, c.ends, func() { released.arm(b, vips...) }),
				"gate":      newExchange(b, c.ends, func() { present.arm(b, vips...) }),
			}
			figures := map[string][]time.Duration{}
			for b.Loop() {
				round := map[string]time.Duration{}
				for name, host := range hosts { // the order varies
					round[name] = host.cost(b)
				}
				for name, cost := range round {
					if name != "bare" {
						name += "-added"
						cost -= round["bare"]
					}
					figures[name] = append(figures[name], cost)
				}
			}
			b.ReportMetric(0, "ns/op")
			for name, all := range figures {
				slices.Sort(all)
				b.ReportMetric(float64(all[len(all)/2]), name+"-ns/packet")
			}
		})
	}
}

// ends are the addresses of an exchange.
type ends struct{ client, holder netip.Addr }

// exchange is two UDP sockets that are connected to each other.
type exchange struct{ client, holder int }

// newExchange makes a link of its own, and calls addRules on its holder.
func newExchange(b *testing.B, at ends, addRules func()) exchange {
	b.Helper()
	l := newLink(b)
	l.hold(at.holder)
	addRules()
	holder := connectUDP(b, at.holder, at.client)
	check(b, netns.Set(l.client))
	return exchange{client: connectUDP(b, at.client, at.holder), holder: holder}
}

func connectUDP(b *testing.B, from, to netip.Addr) int {
	b.Helper()
	family := unix.AF_INET6
	if from.Is4() {
		family = unix.AF_INET
	}
	fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	check(b, err)
	b.Cleanup(func() { _ = unix.Close(fd) })
	check(b, unix.Bind(fd, socketAddr(from)))
	check(b, unix.Connect(fd, socketAddr(to)))
	return fd
}

func socketAddr(a netip.Addr) unix.Sockaddr {
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4(), Port: 9000}
	}
	return &unix.SockaddrInet6{Addr: a.As16(), Port: 9000}
}

// cost plays one round of requests and answers, and returns the CPU time for a packet.
func (e exchange) cost(b *testing.B) time.Duration {
	b.Helper()
	const packets = 200
	packet := make([]byte, 64)
	from, to := e.client, e.holder
	start := threadTime(b)
	for range packets {
		if _, err := unix.Write(from, packet); err != nil {
			b.Fatal(err)
		}
		if _, err := unix.Read(to, packet); err != nil {
			b.Fatal(err)
		}
		from, to = to, from
	}
	return (threadTime(b) - start) / packets
}

func threadTime(b *testing.B) time.Duration {
	b.Helper()
	var used unix.Timespec
	check(b, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used))
	return time.Duration(used.Nano())
}
