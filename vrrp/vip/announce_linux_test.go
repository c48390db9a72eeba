package vip

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/cable"
)

// vip100 is the address in most tests of this file.
var vip100 = netip.MustParseAddr("10.9.0.100")

// tap receives frames of ARP or IPv6 on veth0, with their Ethernet headers.
type tap struct{ conn *packet.Conn }

func newTap(t *testing.T) tap {
	t.Helper()
	return newTapOf(t, unix.ETH_P_ARP)
}

func newTapOf(t *testing.T, protocol int) tap {
	t.Helper()
	iface, err := net.InterfaceByName("veth0")
	must(t, err)
	conn, err := packet.Listen(iface, packet.Raw, protocol, nil)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return tap{conn}
}

// next returns the next frame that was sent in the name of addr. If none arrives, it returns nil and fails the
// test. It may be called from any goroutine.
func (c tap) next(t *testing.T, addr netip.Addr) []byte {
	t.Helper()
	if err := c.conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Error(err)
	}
	buffer := make([]byte, 2000)
	for {
		n, _, err := c.conn.ReadFrom(buffer)
		if err != nil {
			t.Errorf("no frame that announces %s: %v", addr, err)
			return nil
		}
		said, ok := heardOf(addr, buffer[14:n], nil)
		if ok && said.addr == addr {
			return bytes.Clone(buffer[:n])
		}
	}
}

// macOfVeth returns the address of the namespace's veth0.
func macOfVeth(t *testing.T) MAC {
	t.Helper()
	iface, err := net.InterfaceByName("veth0")
	must(t, err)
	return MAC(iface.HardwareAddr)
}

// awaitCarrier waits until veth0 lets packets through.
func awaitCarrier(t *testing.T, k *Kernel) {
	t.Helper()
	watch(t, k).awaitLink(t, "veth0", true, true)
}

// overheard returns a Kernel on one end of a cable, and a tap on the other end.
func overheard(t *testing.T) (*Kernel, tap) {
	t.Helper()
	near, far := cable.Pair(t)
	far.Enter(t)
	ear := newTap(t)
	near.Enter(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	return k, ear
}

// The announcement is identical to that of a real keepalived on the same interface.
func TestAnnounceIsKeepalivedsFrame(t *testing.T) {
	k, ear := overheard(t)

	must(t, k.Announce("veth0", vip100))
	ours := ear.next(t, vip100)
	mac := macOfVeth(t)
	want := slices.Concat(broadcastMAC[:], mac[:], []byte{0x08, 0x06}, gratuitousARP(mac, vip100).marshal())
	if !bytes.Equal(ours, want) {
		t.Errorf("frame\ngot  % x\nwant % x", ours, want)
	}

	startKeepalived(t, `
vrrp_instance VI_1 {
    interface veth0
    virtual_router_id 51
    priority 255
    advert_int 1
    virtual_ipaddress {
        10.9.0.100/24
    }
}
`)
	if theirs := ear.next(t, vip100); !bytes.Equal(ours, theirs) {
		t.Errorf("frame\nours        % x\nkeepalived's % x", ours, theirs)
	}
}

// Many addresses of an interface are announced in one call.
func TestAnnounceMany(t *testing.T) {
	k, ear := overheard(t)

	other := netip.MustParseAddr("10.9.0.101")
	must(t, k.Announce("veth0", vip100, other))
	for _, addr := range []netip.Addr{vip100, other} {
		ear.next(t, addr)
	}
}

// startKeepalived runs keepalived in the goroutine's namespace until the test ends.
func startKeepalived(t *testing.T, config string) {
	t.Helper()
	if _, err := exec.LookPath("keepalived"); err != nil {
		cable.Missing(t, "%v", err)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "keepalived.conf")
	must(t, os.WriteFile(file, []byte(config), 0o600))
	var output bytes.Buffer
	command := exec.Command("keepalived", "--dont-fork", "--log-console", "--vrrp", "--use-file", file,
		"--pid", filepath.Join(dir, "pid"), "--vrrp_pid", filepath.Join(dir, "vrrp.pid"))
	command.Stdout, command.Stderr = &output, &output
	must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Signal(unix.SIGTERM) // fails only when it has ended
		if err := command.Wait(); err != nil || t.Failed() {
			t.Logf("keepalived: %v\n%s", err, &output)
		}
	})
}

// After an interface went down and up again, announcements work without opening anything again.
func TestAnnounceAfterLinkFlap(t *testing.T) {
	k, ear := overheard(t)
	must(t, k.Announce("veth0", vip100))
	cable.Run(t, "ip", "link", "set", "veth0", "down")
	if err := k.Announce("veth0", vip100); !errors.Is(err, ErrInterface) {
		t.Errorf("announced on an interface that is down: %v", err)
	}
	if _, err := k.Probe(t.Context(), "veth0", vip100); !errors.Is(err, ErrInterface) {
		t.Errorf("probed on an interface that is down: %v", err)
	}
	cable.Run(t, "ip", "link", "set", "veth0", "up")
	awaitCarrier(t, k)
	ear.next(t, vip100)
	must(t, k.Announce("veth0", vip100))
	ear.next(t, vip100)
}

func TestInterfaceWithoutARP(t *testing.T) {
	cable.New(t)
	k := openKernel(t)
	if err := k.Announce("lo", vip100); err != nil {
		t.Errorf("Announce: %v", err)
	}
	if owners, err := k.Probe(t.Context(), "lo", vip100); err != nil || len(owners) > 0 {
		t.Errorf("Probe: %v, %v", owners, err)
	}
}

// Probe finds out who has an address, and its question changes nobody's ARP cache.
func TestProbe(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	owner := macOfVeth(t)
	near.Enter(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	must(t, k.Add(on("10.9.0.3/24"), 0)) // our own address must not be reported

	tests := []struct {
		addr string
		want []MAC
	}{
		{"10.9.0.2", []MAC{owner}},
		{"10.9.0.100", nil},
		{"10.9.0.3", nil},
	}
	var addrs []netip.Addr
	for _, test := range tests {
		addrs = append(addrs, netip.MustParseAddr(test.addr))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	got, err := k.Probe(ctx, "veth0", addrs...)
	for i, test := range tests {
		if err != nil || !slices.Equal(got[addrs[i]], test.want) {
			t.Errorf("%s: %v, %v; want %v", test.addr, got, err, test.want)
		}
	}
	far.Enter(t)
	if neighbours := cable.Run(t, "ip", "neighbour"); strings.Contains(neighbours, "10.9.") {
		t.Errorf("the probes left entries:\n%s", neighbours)
	}
}

// A slow link has no room for all probes at once. The others are sent later, and no answer is lost.
func TestProbeOnASlowLink(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	var addrs []netip.Addr
	for i := range byte(ProbeAtOnce) {
		addrs = append(addrs, netip.AddrFrom4([4]byte{10, 9, 0, 100 + i}))
	}
	cable.Run(t, "ip", "route", "add", "local", "10.9.0.64/26", "dev", "lo")
	cable.Run(t, "ip", "route", "add", "local", "10.9.0.128/26", "dev", "lo")
	near.Enter(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	cable.Run(t, "tc", "qdisc", "add", "dev", "veth0", "root", "tbf", "rate", "200kbit", "burst", "200", "limit", "500")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if got, err := k.Probe(ctx, "veth0", addrs...); err != nil || len(got) != len(addrs) {
		t.Errorf("%d of %d addresses have an owner: %v", len(got), len(addrs), err)
	}
}

// Two stations with the address are both reported, whether they send a reply or an announcement. Malformed and
// other packets in between are ignored.
func TestProbeNamesAllOwners(t *testing.T) {
	near, far := cable.Pair(t)
	far.Enter(t)
	wire := newTap(t)
	near.Enter(t)
	k := openKernel(t)
	awaitCarrier(t, k)
	first, second := MAC{2, 0, 0, 0, 0, 1}, MAC{2, 0, 0, 0, 0, 2}
	answers := [][]byte{
		{1, 2, 3},
		gratuitousARP(MAC{2, 0, 0, 0, 0, 9}, netip.MustParseAddr("10.9.0.9")).marshal(),
		gratuitousARP(second, vip100).marshal(),
		arp{op: arpReply, senderMAC: first, senderIP: vip100, targetMAC: macOfVeth(t), targetIP: netip.IPv4Unspecified()}.marshal(),
	}
	go func() {
		// The probe of RFC 5227 comes from 0.0.0.0.
		wire.next(t, netip.IPv4Unspecified())
		for _, answer := range answers {
			frame := slices.Concat(broadcastMAC[:], second[:], []byte{0x08, 0x06}, answer)
			if _, err := wire.conn.WriteTo(frame, &packet.Addr{HardwareAddr: broadcastMAC[:]}); err != nil {
				t.Errorf("answer: %v", err)
			}
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	got, err := k.Probe(ctx, "veth0", vip100)
	if want := []MAC{first, second}; err != nil || !slices.Equal(got[vip100], want) {
		t.Errorf("owners %v, %v; want %v", got, err, want)
	}
}
