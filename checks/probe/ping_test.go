package probe

import (
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/solovip/solovip/config/virtual"
)

// TestPing uses a ping socket or a raw one, depending on the settings of the network namespace.
func TestPing(t *testing.T) {
	for _, row := range []struct{ name, groups string }{{"ping socket", "0 0"}, {"raw socket", "1 0"}} {
		t.Run(row.name, func(t *testing.T) {
			// Each end has its own link-local address, so packets to the other end use the cable.
			ownNetwork(t, "link add d0 type veth peer name d1", "link set d0 up", "link set d1 up",
				"address add 10.0.0.1/24 dev d0", "address add 10.0.0.2/24 dev d0", "address add 2001:db8::1/64 dev d0 nodad",
				"address add fe80::1/64 dev d0 nodad", "address add fe80::2/64 dev d1 nodad")
			sysctl(t, "ipv4/ping_group_range", row.groups)
			for _, tt := range []struct {
				name string
				c    virtual.Checker
				why  string // empty: success
			}{
				{"IPv4", virtual.Checker{}, ""},
				{"IPv6", virtual.Checker{Target: netip.MustParseAddrPort("[2001:db8::1]:0")}, ""},
				{"bindto", virtual.Checker{Bind: netip.MustParseAddrPort("10.0.0.2:0")}, ""},
				{
					"an address of another host",
					virtual.Checker{Bind: netip.MustParseAddrPort("10.0.0.3:0")},
					"cannot use bindto 10.0.0.3: cannot assign requested address",
				},
				{"an address on a link", virtual.Checker{Target: netip.MustParseAddrPort("[fe80::2%d0]:0")}, ""},
				{"bind_if", virtual.Checker{Target: netip.MustParseAddrPort("[fe80::2]:0"), Iface: "d0"}, ""},
				{"no such interface", virtual.Checker{Iface: "nosuch0"}, "cannot use bind_if nosuch0: no such device"},
			} {
				tt.c.Check = virtual.PingCheck{}
				if !tt.c.Target.IsValid() {
					tt.c.Target = netip.MustParseAddrPort("10.0.0.1:80")
				}
				t.Log(tt.name)
				got := attempt(t, tt.c)
				if got.Unknown != strings.HasPrefix(tt.why, "cannot use bind") { // such a request was never sent
					t.Errorf("%+v", got)
				}
				got.Unknown = false
				verdict(t, got, "cannot ping "+tt.c.Target.Addr().String(), tt.why)
			}
		})
	}
}

// TestFWMark: packets of UDP, TCP and ICMP have the configured mark.
func TestFWMark(t *testing.T) {
	ownNetwork(t, "link add d0 type veth peer name d1", "link set d0 up", "link set d1 up", "address add 10.0.0.1/24 dev d0", "route add 10.9.0.0/24 via 10.0.0.2",
		"rule add fwmark 7 prohibit")
	for _, check := range []virtual.Check{virtual.TCPCheck{}, virtual.UDPCheck{MaxReply: 255}, virtual.PingCheck{}} {
		c := virtual.Checker{Check: check, Target: netip.MustParseAddrPort("10.9.0.1:7"), FWMark: 7}
		if got := attempt(t, c); got.OK || !strings.HasSuffix(got.Why, ": permission denied") {
			t.Errorf("%s: %+v, and marked packets are prohibited", check.Keyword(), got)
		}
	}
}

// FuzzPingReply: only a reply with our data is accepted, whatever surrounds it.
func FuzzPingReply(f *testing.F) {
	data := []byte("sixteen bytes it")
	for _, typ := range []icmp.Type{ipv4.ICMPTypeEchoReply, ipv4.ICMPTypeEcho, ipv6.ICMPTypeEchoReply} {
		packet, err := (&icmp.Message{Type: typ, Body: &icmp.Echo{ID: 1, Seq: 1, Data: data}}).Marshal(nil)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(packet, typ.Protocol() == 58)
		f.Add(append([]byte{0x45, 19: 0}, packet...), false)
		f.Add(packet[:9], false)
	}
	f.Fuzz(func(t *testing.T, packet []byte, v6 bool) {
		if pingReply(packet, v6, data) && !strings.HasSuffix(string(packet), string(data)) {
			t.Errorf("taken for our reply: %x", packet)
		}
	})
}

func TestPingReply(t *testing.T) {
	data := []byte("sixteen bytes it")
	pack := func(typ icmp.Type) []byte {
		packet, err := (&icmp.Message{Type: typ, Body: &icmp.Echo{ID: 1, Seq: 1, Data: data}}).Marshal(nil)
		if err != nil {
			t.Fatal(err)
		}
		return packet
	}
	with := append([]byte{0x45, 19: 0}, pack(ipv4.ICMPTypeEchoReply)...)
	for _, row := range []struct {
		name   string
		packet []byte
		v6     bool
		data   string
		want   bool
	}{
		{"reply", pack(ipv4.ICMPTypeEchoReply), false, string(data), true},
		{"reply with an IP header", with, false, string(data), true},
		{"reply of IPv6", pack(ipv6.ICMPTypeEchoReply), true, string(data), true},
		{"our own request", pack(ipv4.ICMPTypeEcho), false, string(data), false},
		{"reply to somebody else", pack(ipv4.ICMPTypeEchoReply), false, "other data", false},
		{"cut off in the IP header", with[:12], false, string(data), false},
	} {
		if got := pingReply(row.packet, row.v6, []byte(row.data)); got != row.want {
			t.Errorf("%s: %v", row.name, got)
		}
	}
}
