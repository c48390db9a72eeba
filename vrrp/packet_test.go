package vrrp

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/internal/testing/load"
)

var (
	cmpAddr = cmp.Comparer(func(a, b netip.Addr) bool { return a == b })

	testSrc  = netip.MustParseAddr("10.99.0.1")
	testVIP  = netip.MustParseAddr("10.99.0.100")
	testSrc6 = netip.MustParseAddr("fe80::1")
)

func addrs(list ...string) []netip.Addr {
	out := make([]netip.Addr, len(list))
	for i, a := range list {
		out[i] = netip.MustParseAddr(a)
	}
	return out
}

// captured is one line of a capture file.
type captured struct {
	src, dst netip.Addr
	data     []byte
}

func readCapture(tb testing.TB) []captured {
	tb.Helper()
	f, err := os.Open("testdata/packets/keepalived-2.2.7.hex")
	if err != nil {
		tb.Fatal(err)
	}
	defer f.Close()
	var out []captured
	for sc := bufio.NewScanner(f); sc.Scan(); {
		fields := strings.Fields(sc.Text())
		if len(fields) != 3 || fields[0] == "#" {
			continue
		}
		data, err := hex.DecodeString(fields[2])
		if err != nil {
			tb.Fatal(err)
		}
		out = append(out, captured{netip.MustParseAddr(fields[0]), netip.MustParseAddr(fields[1]), data})
	}
	if len(out) != 22 {
		tb.Fatalf("%d captured adverts, want 22", len(out))
	}
	return out
}

// TestKeepalivedPackets: each advert of a real keepalived is parsed to what its configuration says, and
// encoding that gives the same bytes.
func TestKeepalivedPackets(t *testing.T) {
	three := addrs("10.99.0.100", "10.99.0.101", "10.98.0.7")
	one := addrs("10.99.0.100")
	pass := func(s string) (data [8]byte) { copy(data[:], s); return data }
	configs := []struct {
		name string
		want Packet
	}{
		{"v2", Packet{Version: V2, Priority: 100, AdvertInterval: time.Second, Addresses: one}},
		{"v2 password", Packet{Version: V2, Priority: 100, AdvertInterval: time.Second, Addresses: one, AuthType: AuthPass, AuthData: pass("s3cret")}},
		{"v2 three addresses", Packet{Version: V2, Priority: 254, AdvertInterval: 2 * time.Second, Addresses: three, AuthType: AuthPass, AuthData: pass("12345678")}},
		{"v2 unicast", Packet{Version: V2, Priority: 100, AdvertInterval: time.Second, Addresses: one, AuthType: AuthPass, AuthData: pass("1111")}},
		{"v3", Packet{Version: V3, Priority: 100, AdvertInterval: time.Second, Addresses: one}},
		{"v3 three addresses", Packet{Version: V3, Priority: 200, AdvertInterval: 250 * time.Millisecond, Addresses: three}},
		{"v3 unicast", Packet{Version: V3, Priority: 150, AdvertInterval: time.Second, Addresses: one}},
		{"v3 owner", Packet{Version: V3, Priority: 255, AdvertInterval: time.Second, Addresses: one}},
		{"v3 over IPv6", Packet{Version: V3, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("fe80::10", "fd00:77::100")}},
		{"v2 over IPv6", Packet{Version: V2, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("fe80::10", "fd00:77::100")}},
		{"v3 old_unicast_checksum", Packet{Version: V3, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("192.0.2.100"), GroupChecksum: true}},
	}
	capture := readCapture(t)
	for i, tt := range configs {
		goodbye := tt.want
		goodbye.Priority = PriorityLeaving
		for j, want := range []Packet{tt.want, goodbye} {
			c := capture[2*i+j]
			want.VRID = 51
			got, err := Parse(c.data, c.src, c.dst)
			if err != nil {
				t.Errorf("%s, priority %d: %v", tt.name, want.Priority, err)
				continue
			}
			if d := cmp.Diff(want, got, cmpAddr); d != "" {
				t.Errorf("%s, priority %d (-want +got):\n%s", tt.name, want.Priority, d)
			}
			again, err := want.Append(nil, c.src, c.dst)
			if err != nil || !bytes.Equal(again, c.data) {
				t.Errorf("%s, priority %d: wrote %x (%v), keepalived wrote %x", tt.name, want.Priority, again, err, c.data)
			}
		}
	}
}

// TestTshark: tshark parses our packets as intended and finds the checksums correct.
func TestTshark(t *testing.T) {
	load.Take(t, load.Cluster)
	tshark, err := exec.LookPath("tshark")
	if err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatal("tshark is missing")
		}
		t.Skip("tshark is missing")
	}
	unicast := netip.MustParseAddr("10.99.0.2")
	packets := []struct {
		p    Packet
		dst  netip.Addr
		want string
	}{
		{Packet{Version: V2, VRID: 1, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100")}, Group(), "2|1|100|1|0|10.99.0.100||"},
		{
			Packet{Version: V2, VRID: 255, Priority: 0, AdvertInterval: 255 * time.Second, Addresses: addrs("10.99.0.100", "10.99.0.101"), AuthType: AuthPass, AuthData: [8]byte([]byte("12345678"))},
			unicast, "2|255|0|2|1|10.99.0.100,10.99.0.101||12345678",
		},
		{Packet{Version: V3, VRID: 51, Priority: 255, AdvertInterval: 40950 * time.Millisecond, Addresses: addrs("10.99.0.100")}, Group(), "3|51|255|1||10.99.0.100||"},
		{Packet{Version: V3, VRID: 51, Priority: 1, AdvertInterval: 10 * time.Millisecond, Addresses: addrs("10.99.0.100", "1.2.3.4", "5.6.7.8")}, unicast, "3|51|1|3||10.99.0.100,1.2.3.4,5.6.7.8||"},
		{Packet{Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("fe80::10", "fd00::1"), PlainChecksum: true}, Group6(), "3|51|100|2|||fe80::10,fd00::1|"},
		{Packet{Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second}, netip.MustParseAddr("fe80::2"), "3|51|100|0||||"},
	}
	pcap := []byte{0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0, 0, 101, 0, 0, 0} // raw IP
	for _, tt := range packets {
		src, wrap := testSrc, ipv4Packet
		if tt.dst.Is6() {
			src, wrap = testSrc6, ipv6Packet
		}
		msg, err := tt.p.Append(nil, src, tt.dst)
		if err != nil {
			t.Fatal(err)
		}
		ip := wrap(src, tt.dst, msg)
		pcap = append(pcap, make([]byte, 8)...)
		pcap = binary.LittleEndian.AppendUint32(pcap, uint32(len(ip)))
		pcap = binary.LittleEndian.AppendUint32(pcap, uint32(len(ip)))
		pcap = append(pcap, ip...)
	}
	file := filepath.Join(t.TempDir(), "adverts.pcap")
	if err := os.WriteFile(file, pcap, 0o644); err != nil {
		t.Fatal(err)
	}
	fields := []string{"-n", "-r", file, "-T", "fields", "-E", "separator=|"}
	for _, f := range []string{"vrrp.version", "vrrp.virt_rtr_id", "vrrp.prio", "vrrp.addr_count", "vrrp.auth_type", "vrrp.ip_addr", "vrrp.ipv6_addr", "vrrp.auth_string", "vrrp.checksum.status", "_ws.malformed", "_ws.expert.message"} {
		fields = append(fields, "-e", f)
	}
	out, err := exec.CommandContext(t.Context(), tshark, fields...).Output()
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	if len(lines) != len(packets) {
		t.Fatalf("tshark saw %d packets, want %d:\n%s", len(lines), len(packets), out)
	}
	const checksumGood = "|1||" // status 1; not malformed; no remark
	for i, tt := range packets {
		if want := tt.want + checksumGood; lines[i] != want {
			t.Errorf("tshark: %s, want %s", lines[i], want)
		}
	}
}

// ipv4Packet wraps an advert in an IP header.
func ipv4Packet(src, dst netip.Addr, msg []byte) []byte {
	s, d := src.As4(), dst.As4()
	ip := []byte{0x45, 0xc0, 0, 0, 0, 0, 0, 0, TTL, Protocol, 0, 0}
	ip = append(append(ip, s[:]...), d[:]...)
	binary.BigEndian.PutUint16(ip[2:], uint16(len(ip)+len(msg)))
	binary.BigEndian.PutUint16(ip[10:], ^fold(sumBytes(0, ip)))
	return append(ip, msg...)
}

// ipv6Packet wraps an advert in an IPv6 header.
func ipv6Packet(src, dst netip.Addr, msg []byte) []byte {
	ip := []byte{0x6c, 0, 0, 0, 0, 0, Protocol, TTL}
	binary.BigEndian.PutUint16(ip[4:], uint16(len(msg)))
	return append(append(append(ip, src.AsSlice()...), dst.AsSlice()...), msg...)
}

// TestParseErrors has one row for each reason to reject an advert that is otherwise good.
func TestParseErrors(t *testing.T) {
	v2 := Packet{Version: V2, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100")}
	v3 := Packet{Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100")}
	tests := []struct {
		name string
		p    Packet
		edit func(b []byte) []byte
		sum  bool // correct the checksum afterwards
		want error
	}{
		{"empty", v3, func([]byte) []byte { return nil }, false, ErrShort},
		{"seven bytes", v3, func(b []byte) []byte { return b[:7] }, false, ErrShort},
		{"version 1", v2, func(b []byte) []byte { b[0] = 1<<4 | 1; return b }, true, ErrVersion},
		{"version 4", v3, func(b []byte) []byte { b[0] = 4<<4 | 1; return b }, true, ErrVersion},
		{"type 2", v3, func(b []byte) []byte { b[0] = 3<<4 | 2; return b }, true, ErrType},
		{"one address missing", v3, func(b []byte) []byte { b[3] = 2; return b }, true, ErrLength},
		{"cut within the address", v3, func(b []byte) []byte { return b[:len(b)-1] }, false, ErrLength},
		{"authentication data missing", v2, func(b []byte) []byte { return b[:12] }, true, ErrLength},
		{"a trailer", v3, func(b []byte) []byte { return append(b, 0, 0, 0, 0) }, true, ErrLength},
		{"a bit flipped, version 2", v2, func(b []byte) []byte { b[2] ^= 1; return b }, false, ErrChecksum},
		{"a bit flipped, version 3", v3, func(b []byte) []byte { b[2] ^= 1; return b }, false, ErrChecksum},
		{"authentication type 3", v2, func(b []byte) []byte { b[4] = 3; return b }, true, ErrAuth},
		{"interval 0, version 2", v2, func(b []byte) []byte { b[5] = 0; return b }, true, ErrInterval},
		{"interval 0, version 3", v3, func(b []byte) []byte { b[4], b[5] = 0xf0, 0; return b }, true, ErrInterval},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b, err := tt.p.Append(nil, testSrc, Group())
			if err != nil {
				t.Fatal(err)
			}
			b = tt.edit(b)
			if tt.sum {
				b[6], b[7] = 0, 0
				binary.BigEndian.PutUint16(b[6:], ^fold(sumBytes(0, b)))
			}
			if p, err := Parse(b, testSrc, Group()); !errors.Is(err, tt.want) {
				t.Errorf("Parse(%x) = %+v, %v; want %v", b, p, err, tt.want)
			}
		})
	}
}

// TestReservedBitsIgnored: RFC 9568 section 5.2.6.
func TestReservedBitsIgnored(t *testing.T) {
	p := Packet{Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100"), PlainChecksum: true}
	b, err := p.Append(nil, testSrc, Group())
	if err != nil {
		t.Fatal(err)
	}
	if b[4]&0xf0 != 0 {
		t.Errorf("sent with reserved bits %#x", b[4])
	}
	b[4], b[6], b[7] = b[4]|0xf0, 0, 0
	binary.BigEndian.PutUint16(b[6:], ^fold(sumBytes(0, b)))
	got, err := Parse(b, testSrc, Group())
	if d := cmp.Diff(p, got, cmpAddr); err != nil || d != "" {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
}

// TestChecksumForms: version 3 is accepted with and without the pseudo-header. The pseudo-header has the real
// addresses, also with unicast; one with the group instead is accepted, too.
func TestChecksumForms(t *testing.T) {
	peer := netip.MustParseAddr("10.99.0.2")
	for _, dst := range []netip.Addr{Group(), peer} {
		for _, form := range []struct{ plain, group bool }{{false, false}, {true, false}, {false, true}} {
			plain := form.plain
			p := Packet{
				Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100"),
				PlainChecksum: plain, GroupChecksum: form.group,
			}
			b, err := p.Append([]byte("before"), testSrc, dst)
			if err != nil {
				t.Fatal(err)
			}
			b = b[len("before"):]
			got, err := Parse(b, testSrc, dst)
			if err != nil || got.PlainChecksum != plain || got.GroupChecksum != (form.group && dst == peer) {
				t.Errorf("dst %v: %+v read as %+v, %v", dst, form, got, err)
			}
			_, err = Parse(b, netip.MustParseAddr("10.99.0.77"), dst)
			if wrong := errors.Is(err, ErrChecksum); wrong == plain {
				t.Errorf("dst %v, PlainChecksum %t: from another source: %v", dst, plain, err)
			}
		}
	}
}

// TestIPv6Errors: over IPv6 an advert is accepted only with a pseudo-header and IPv6 addresses (RFC 9568
// sections 5.2.8 and 5.2.9). Version 2 has no authentication data there.
func TestIPv6Errors(t *testing.T) {
	good := Packet{Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("fe80::10")}
	wire, err := good.Append(nil, testSrc6, Group6())
	if err != nil {
		t.Fatal(err)
	}
	edited := func(edit func(b []byte)) []byte {
		b := bytes.Clone(wire)
		edit(b)
		b[6], b[7] = 0, 0
		binary.BigEndian.PutUint16(b[6:], ^fold(sumPseudoHeader(sumBytes(0, b), testSrc6, Group6(), len(b))))
		return b
	}
	plain := edited(func([]byte) {})
	plain[6], plain[7] = 0, 0
	binary.BigEndian.PutUint16(plain[6:], ^fold(sumBytes(0, plain)))
	for _, tt := range []struct {
		name     string
		b        []byte
		src, dst netip.Addr
		want     error
	}{
		{"as it was sent", wire, testSrc6, Group6(), nil},
		{"from another source", wire, netip.MustParseAddr("fe80::2"), Group6(), ErrChecksum},
		{"without a pseudo-header", plain, testSrc6, Group6(), ErrChecksum},
		{"version 1", edited(func(b []byte) { b[0] = 1<<4 | 1 }), testSrc6, Group6(), ErrVersion},
		{"version 2 with authentication data", append(edited(func(b []byte) { b[0] = 2<<4 | 1 }), make([]byte, 8)...), testSrc6, Group6(), ErrLength},
		{"an IPv4 address in IPv6 clothes", edited(func(b []byte) { copy(b[8:], netip.MustParseAddr("::ffff:10.0.0.1").AsSlice()) }), testSrc6, Group6(), ErrAddress},
		{"four bytes an address", edited(func(b []byte) { b[3] = 4 }), testSrc6, Group6(), ErrLength},
		{"to a group of IPv4", wire, testSrc6, Group(), ErrAddress},
		{"from nowhere", wire, netip.Addr{}, netip.Addr{}, ErrAddress},
	} {
		if p, err := Parse(tt.b, tt.src, tt.dst); !errors.Is(err, tt.want) || err == nil && !cmp.Equal(p, good, cmpAddr) {
			t.Errorf("%s: read as %+v, %v; want %v", tt.name, p, err, tt.want)
		}
	}
}

// TestAuthDataIgnored: without authentication the data is sent as zeros and ignored when it is received (RFC
// 3768 section 5.3.10).
func TestAuthDataIgnored(t *testing.T) {
	p := Packet{Version: V2, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100"), AuthData: [8]byte{1, 2, 3}}
	b, err := p.Append(nil, testSrc, Group())
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(b[12:], make([]byte, 8)) {
		t.Errorf("sent authentication data %x", b[12:])
	}
	b[12], b[6], b[7] = 0xff, 0, 0
	binary.BigEndian.PutUint16(b[6:], ^fold(sumBytes(0, b)))
	if got, err := Parse(b, testSrc, Group()); err != nil || got.AuthData != [8]byte{} {
		t.Errorf("got %v, %v", got.AuthData, err)
	}
}

func TestAppendErrors(t *testing.T) {
	good := Packet{Version: V3, VRID: 51, Priority: 100, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100")}
	many := make([]netip.Addr, 256)
	for i := range many {
		many[i] = testVIP
	}
	tests := []struct {
		name string
		edit func(p *Packet)
		dst  netip.Addr
		want error
	}{
		{"version 0", func(p *Packet) { p.Version = 0 }, Group(), ErrVersion},
		{"256 addresses", func(p *Packet) { p.Addresses = many }, Group(), ErrCount},
		{"an IPv6 address", func(p *Packet) { p.Addresses = addrs("::1") }, Group(), ErrAddress},
		{"an IPv6 destination", func(*Packet) {}, netip.MustParseAddr("ff02::12"), ErrAddress},
		{"no destination", func(*Packet) {}, netip.Addr{}, ErrAddress},
		{"interval 0", func(p *Packet) { p.AdvertInterval = 0 }, Group(), ErrInterval},
		{"interval 15 ms", func(p *Packet) { p.AdvertInterval = 15 * time.Millisecond }, Group(), ErrInterval},
		{"interval 40.96 s", func(p *Packet) { p.AdvertInterval = 40960 * time.Millisecond }, Group(), ErrInterval},
		{"interval 1.5 s, version 2", func(p *Packet) { p.Version, p.AdvertInterval = V2, 1500*time.Millisecond }, Group(), ErrInterval},
		{"interval 256 s, version 2", func(p *Packet) { p.Version, p.AdvertInterval = V2, 256*time.Second }, Group(), ErrInterval},
		{"authentication type 3", func(p *Packet) { p.Version, p.AuthType = V2, 3 }, Group(), ErrAuth},
	}
	for _, tt := range tests {
		p := good
		tt.edit(&p)
		b, err := p.Append([]byte("before"), testSrc, tt.dst)
		if !errors.Is(err, tt.want) || string(b) != "before" {
			t.Errorf("%s: %q, %v; want %v", tt.name, b, err, tt.want)
		}
	}
}

// FuzzParse: whatever Parse accepts has the same meaning after it was encoded and parsed again. Nothing causes a panic.
func FuzzParse(f *testing.F) {
	for _, c := range readCapture(f) {
		f.Add(c.data, c.dst.IsMulticast(), c.dst.Is6(), byte(0))
		f.Add(c.data, c.dst.IsMulticast(), !c.dst.Is6(), byte(2))
	}
	plain := Packet{Version: V3, VRID: 1, Priority: 1, AdvertInterval: time.Second, Addresses: addrs("10.99.0.100"), PlainChecksum: true}
	b, err := plain.Append(nil, testSrc, Group())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b, true, false, byte(1))
	f.Fuzz(func(t *testing.T, b []byte, multicast, six bool, repair byte) {
		src, dst, group := testSrc, netip.MustParseAddr("10.99.0.2"), Group()
		if six {
			src, dst, group = testSrc6, netip.MustParseAddr("fe80::2"), Group6()
		}
		if multicast {
			dst = group
		}
		if repair > 0 && len(b) >= headerLen { // otherwise most inputs fail at the checksum
			b = bytes.Clone(b)
			b[6], b[7] = 0, 0
			sum := sumBytes(0, b)
			if repair > 1 {
				sum = sumPseudoHeader(sum, src, dst, len(b))
			}
			binary.BigEndian.PutUint16(b[6:], ^fold(sum))
		}
		p, err := Parse(b, src, dst)
		if err != nil {
			return
		}
		wire, err := p.Append(nil, src, dst)
		if err != nil {
			t.Fatalf("%+v does not go back: %v", p, err)
		}
		again, err := Parse(wire, src, dst)
		if d := cmp.Diff(p, again, cmpAddr); err != nil || d != "" {
			t.Fatalf("%v (-first +second):\n%s", err, d)
		}
	})
}

// An advert that differs in any field must not be taken for the last one.
func TestEqualSeesEveryField(t *testing.T) {
	var none Packet
	for field := range reflect.TypeFor[Packet]().Fields() {
		var other Packet
		switch v := reflect.ValueOf(&other).Elem().FieldByIndex(field.Index); {
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		case v.Kind() == reflect.Array:
			v.Index(0).SetUint(1)
		case v.CanInt():
			v.SetInt(1)
		default:
			v.SetUint(1)
		}
		if same := other; none.Equal(other) || !other.Equal(same) {
			t.Errorf("Equal overlooks %s", field.Name)
		}
	}
}
