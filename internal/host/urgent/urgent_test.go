package urgent

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/cable"
)

// family has this host's address, and three of the other host: on the link, behind a gateway, and by a default route without one.
type family struct{ nft, own, neighbour, routed, elsewhere string }

var families = []family{
	{"ip", "10.9.0.1", "10.9.0.2", "10.8.0.2", "10.7.0.2"},
	{"ip6", "fd09::1", "fd09::2", "fd08::2", "fd07::2"},
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func at(host string) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr(host), 7946) }

// connect builds the two hosts. The near one has a chain for expect.
func (f family) connect(t *testing.T) (near, far cable.Namespace) {
	t.Helper()
	near, far = cable.Pair6(t)
	far.Enter(t)
	cable.Run(t, "ip", "address", "add", f.routed, "dev", "veth0", "nodad")
	near.Enter(t)
	cable.Run(t, "ip", "route", "add", f.routed, "via", f.neighbour)
	cable.Run(t, "ip", "route", "add", netip.PrefixFrom(at(f.own).Addr(), 0).Masked().String(), "dev", "veth0")
	cable.Run(t, "nft", "add table inet marks; add chain inet marks out { type filter hook postrouting priority 0; }")
	return near, far
}

// expect fails unless send makes a packet to the host leave with these marks.
func (f family) expect(t *testing.T, host, dscp, priority string, send func()) {
	t.Helper()
	match := fmt.Sprintf("th sport 7946 %s daddr %s %[1]s dscp %[3]s meta priority %s", f.nft, host, dscp, priority)
	cable.Run(t, "nft", "flush chain inet marks out; add rule inet marks out "+match+" counter")
	unprivileged(t, send)
	if strings.Contains(cable.Run(t, "nft", "list chain inet marks out"), "packets 0 ") {
		t.Errorf("no packet has %s", match)
	}
}

// unprivileged calls f without capabilities, as the witness runs. They belong to the thread, to which the test is locked.
func unprivileged(t *testing.T, f func()) {
	t.Helper()
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var all [2]unix.CapUserData
	check(t, unix.Capget(&header, &all[0]))
	none := all
	none[0].Effective = 0
	none[1].Effective = 0
	check(t, unix.Capset(&header, &none[0]))
	f()
	check(t, unix.Capset(&header, &all[0]))
}

func TestEachPacketHasTheMarksOfItsDestination(t *testing.T) {
	for _, f := range families {
		t.Run(f.nft, func(t *testing.T) {
			f.connect(t)
			conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at(f.own)))
			check(t, err)
			defer conn.Close()
			sender := NewSender(conn)
			for _, c := range []struct{ to, dscp string }{
				{f.neighbour, "cs6"}, {f.routed, "cs0"}, {f.neighbour, "cs6"}, {f.elsewhere, "cs0"},
			} {
				f.expect(t, c.to, c.dscp, "0:6", func() { check(t, sender.Send([]byte("vote"), at(c.to))) })
			}
		})
	}
}

// The listener serves both families by one socket, as a witness may.
func TestAnswersHaveTheMarksOfTheirClient(t *testing.T) {
	for _, f := range families {
		t.Run(f.nft, func(t *testing.T) {
			near, far := f.connect(t)
			listen := net.ListenConfig{Control: Control(Routed)}
			listener, err := listen.Listen(t.Context(), "tcp", ":7946")
			check(t, err)
			defer listener.Close()
			for from, dscp := range map[string]string{f.neighbour: "cs6", f.routed: "cs0"} {
				far.Enter(t)
				client, err := net.DialTCP("tcp", net.TCPAddrFromAddrPort(at(from)), net.TCPAddrFromAddrPort(at(f.own)))
				check(t, err)
				defer client.Close()
				near.Enter(t)
				conn, err := listener.Accept()
				check(t, err)
				defer conn.Close()
				answer := func(class Class) {
					MarkConn(conn, class)
					_, err := conn.Write([]byte{1})
					check(t, err)
					_, err = client.Read(make([]byte, 1))
					check(t, err)
				}
				f.expect(t, from, dscp, "0:6", func() { answer(Of(conn)) })
				f.expect(t, from, "cs0", "none", func() { answer(Bulk) })
			}
		})
	}
}
