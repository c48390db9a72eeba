package ipvs

import (
	"encoding/binary"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	moby "github.com/moby/ipvs"
	"github.com/vishvananda/netlink/nl"

	"github.com/solovip/solovip/lvs"
)

var comparing = cmp.Options{
	cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b }), cmp.Comparer(func(a, b netip.Addr) bool { return a == b }),
}

// services returns services with all possible settings.
func services() map[lvs.ServiceKey]lvs.Service {
	return map[lvs.ServiceKey]lvs.Service{
		lvs.AddressKey(lvs.TCP, netip.MustParseAddrPort("10.0.0.1:80")): {Scheduler: "rr"},
		lvs.AddressKey(lvs.UDP, netip.MustParseAddrPort("10.0.0.1:53")): {
			Scheduler: "sh", Flags: lvs.OnePacket | lvs.SchedFlag1 | lvs.SchedFlag3,
		},
		lvs.AddressKey(lvs.TCP, netip.MustParseAddrPort("10.0.0.2:0")): {
			Scheduler: "wlc", Persistence: 360 * time.Second, Granularity: 0xff,
		},
		lvs.AddressKey(lvs.SCTP, netip.MustParseAddrPort("[2001:db8::1]:80")): {
			Scheduler: "mh", Flags: lvs.SchedFlag2, Persistence: time.Minute, Granularity: 64,
		},
		{FWMark: 7}:             {Scheduler: "lblcr", Persistence: time.Second},
		{FWMark: 7, IPv6: true}: {Scheduler: "nq"},
	}
}

// destinations returns destinations with all possible settings.
func destinations() []lvs.Destination {
	dest := func(addr string, f lvs.Forwarding, weight int) lvs.Destination {
		return lvs.Destination{Addr: netip.MustParseAddrPort(addr), Forwarding: f, Weight: weight}
	}
	limited := dest("10.9.0.1:8080", lvs.Forwarding{}, 65535)
	limited.Upper, limited.Lower = 100, 50
	return []lvs.Destination{
		limited,
		dest("10.9.0.2:80", lvs.Forwarding{Method: lvs.DR}, 0),
		dest("10.9.0.3:80", lvs.Forwarding{Method: lvs.TUN}, 1),
		dest("10.9.0.4:80", lvs.Forwarding{Method: lvs.TUN, Tunnel: lvs.GUE, Port: 5555, Checksum: lvs.RemoteChecksum}, 1),
		dest("[2001:db8::9]:80", lvs.Forwarding{Method: lvs.TUN, Tunnel: lvs.GRE, Checksum: lvs.WithChecksum}, 1),
	}
}

// TestServicesComeBack: a service is unchanged after converting it for moby/ipvs and back.
func TestServicesComeBack(t *testing.T) {
	for key, s := range services() {
		gotKey, got, err := fromService(toService(key, s))
		if err != nil || gotKey != key || got != s {
			t.Errorf("%s %s came back as %s %s, %v", key, s, gotKey, got, err)
		}
	}
}

// TestDestinationsComeBack: the same for destinations, by our own messages.
func TestDestinationsComeBack(t *testing.T) {
	for _, dest := range destinations() {
		if got, _, err := getDestination(answer(t, attrDest, request(1).destination(dest))); err != nil || got != dest {
			t.Errorf("%s came back as %s, %v", dest, got, err)
		}
	}
}

// TestBypass: a forwarding method that cannot be configured is read as Local.
func TestBypass(t *testing.T) {
	got, _, err := getDestination(attributes{destAddr: {10, 9, 0, 1}, destMethod: binary.NativeEndian.AppendUint32(nil, moby.ConnFwdBypass)})
	if err != nil || got.Forwarding.Method != lvs.Local {
		t.Errorf("%s, %v", got, err)
	}
}

// answer returns the attributes of a kernel's answer that has those of m.
func answer(t *testing.T, typ uint16, m message) attributes {
	t.Helper()
	got, err := nested(m, typ)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// TestUnknownTunnel: a type of tunnel that only newer kernels have is read and shown, and
// does not prevent reading the table.
func TestUnknownTunnel(t *testing.T) {
	strange := lvs.Destination{
		Addr: netip.MustParseAddrPort("10.9.0.1:80"), Forwarding: lvs.Forwarding{Method: lvs.TUN, Tunnel: 9, Checksum: 8}, Weight: 1,
	}
	got, _, err := getDestination(answer(t, attrDest, request(1).destination(strange)))
	if want := "TUN type 9 checksum 8"; err != nil || got.Forwarding.String() != want {
		t.Errorf("read %q, %v; want %q", got.Forwarding, err, want)
	}
}

// TestDaemonsComeBack: the same for sync daemons.
func TestDaemonsComeBack(t *testing.T) {
	for _, group := range []string{"224.0.0.81", "ff02::81"} {
		want := lvs.Daemon{Interface: "eth1", ID: 7, MaxLen: 1400, Port: 8849, TTL: 2, Group: netip.MustParseAddr(group)}
		role, got, err := getDaemon(answer(t, attrDaemon, request(1).daemon(lvs.Backup, &want)))
		if role != lvs.Backup || got != want || err != nil {
			t.Errorf("%s came back as %s %s, %v", &want, role, &got, err)
		}
	}
}

// TestMessage compares one complete message with the bytes required by linux/ip_vs.h, on a little-endian machine.
func TestMessage(t *testing.T) {
	if nl.NativeEndian() != binary.LittleEndian {
		t.Skip("the bytes are those of a little-endian machine")
	}
	key := lvs.AddressKey(lvs.TCP, netip.MustParseAddrPort("10.0.0.1:80"))
	dest := lvs.Destination{
		Addr: netip.MustParseAddrPort("10.9.0.1:8080"), Weight: 3, Forwarding: lvs.Forwarding{Method: lvs.TUN, Tunnel: lvs.GUE, Port: 5555, Checksum: lvs.WithChecksum},
	}
	got := request(cmdNewDest).key(key).destination(dest)
	want := message{
		5, 1, 0, 0, // IPVS_CMD_NEW_DEST, version 1
		48, 0, 1, 0, // IPVS_CMD_ATTR_SERVICE
		6, 0, 1, 0, 2, 0, 0, 0, // IPVS_SVC_ATTR_AF: AF_INET
		6, 0, 2, 0, 6, 0, 0, 0, // IPVS_SVC_ATTR_PROTOCOL: TCP
		20, 0, 3, 0, 10, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // IPVS_SVC_ATTR_ADDR
		6, 0, 4, 0, 0, 80, 0, 0, // IPVS_SVC_ATTR_PORT
		96, 0, 2, 0, // IPVS_CMD_ATTR_DEST
		6, 0, 11, 0, 2, 0, 0, 0, // IPVS_DEST_ATTR_ADDR_FAMILY
		20, 0, 1, 0, 10, 9, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, // IPVS_DEST_ATTR_ADDR
		6, 0, 2, 0, 0x1f, 0x90, 0, 0, // IPVS_DEST_ATTR_PORT
		8, 0, 3, 0, 2, 0, 0, 0, // IPVS_DEST_ATTR_FWD_METHOD: tunnel
		8, 0, 4, 0, 3, 0, 0, 0, // IPVS_DEST_ATTR_WEIGHT
		8, 0, 5, 0, 0, 0, 0, 0, // IPVS_DEST_ATTR_U_THRESH
		8, 0, 6, 0, 0, 0, 0, 0, // IPVS_DEST_ATTR_L_THRESH
		5, 0, 13, 0, 1, 0, 0, 0, // IPVS_DEST_ATTR_TUN_TYPE: GUE
		6, 0, 14, 0, 0x15, 0xb3, 0, 0, // IPVS_DEST_ATTR_TUN_PORT
		6, 0, 15, 0, 1, 0, 0, 0, // IPVS_DEST_ATTR_TUN_FLAGS: checksums
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestGranularity checks the conversion of masks in both directions, including masks that are not prefixes.
func TestGranularity(t *testing.T) {
	mask := func(b ...byte) uint32 { return binary.NativeEndian.Uint32(b) }
	tests := []struct {
		six  bool
		mask uint32
		want uint32
	}{
		{false, mask(255, 255, 255, 255), 0},
		{false, mask(255, 255, 128, 0), 0x7fff},
		{false, mask(255, 0, 255, 0), 0x00ff00ff},
		{false, mask(0, 0, 0, 0), 0xffffffff},
		{true, 128, 0},
		{true, 64, 64},
		{true, 120, 8},
	}
	for _, tt := range tests {
		if got := granularity(tt.six, tt.mask); got != tt.want {
			t.Errorf("granularity(%t, %x) is %x, want %x", tt.six, tt.mask, got, tt.want)
		}
		if netmask(tt.six, tt.want) != tt.mask {
			t.Errorf("netmask(%t, %x) is %x, want %x", tt.six, tt.want, netmask(tt.six, tt.want), tt.mask)
		}
	}
}

// FuzzAnswers: no data from the netlink socket causes a panic.
func FuzzAnswers(f *testing.F) {
	for key := range services() {
		f.Add([]byte(request(1).key(key)))
	}
	for _, dest := range destinations() {
		f.Add([]byte(request(1).destination(dest)))
	}
	f.Add([]byte(request(1).daemon(lvs.Master, &lvs.Daemon{Group: netip.MustParseAddr("ff02::81")})))
	f.Fuzz(func(_ *testing.T, data []byte) {
		for typ := range uint16(4) {
			a, err := nested(data, typ)
			if err == nil {
				_, _, _ = getDestination(a)
				_, _, _ = getDaemon(a)
			}
		}
	})
}
