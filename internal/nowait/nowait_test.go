package nowait

import (
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Package net is the peer, so that both directions of an address are checked by somebody else.
func TestUDP(t *testing.T) {
	for _, host := range []string{"127.0.0.2", "::1"} {
		at := netip.AddrPortFrom(netip.MustParseAddr(host), 0)
		u, err := ListenUDP(at, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		peer, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = peer.Close() })
		there := netip.MustParseAddrPort(peer.LocalAddr().String())
		for _, text := range []string{"hello", ""} {
			if err := u.Write([]byte(text), there); err != nil {
				t.Fatal(err)
			}
			b := make([]byte, 16)
			n, from, err := peer.ReadFromUDPAddrPort(b)
			if err != nil || string(b[:n]) != text {
				t.Fatalf("%s: the peer got %q, want %q (%v)", host, b[:n], text, err)
			}
			go func() { _, _ = peer.WriteToUDPAddrPort([]byte(text), from) }() // Read may have to wait
			if n, from, err = u.Read(b); err != nil || string(b[:n]) != text || from != there {
				t.Fatalf("got %q from %v, want %q from %v (%v)", b[:n], from, text, there, err)
			}
		}
		if err := u.Write(make([]byte, 1<<17), there); !errors.Is(err, unix.EMSGSIZE) {
			t.Errorf("%s: a packet that is too long: %v", host, err)
		}
		go func() { _ = u.Close() }()
		if _, _, err := u.Read(nil); !errors.Is(err, net.ErrClosed) {
			t.Errorf("%s: Read ends with %v", host, err)
		}
	}
}

func TestSendNeverWaits(t *testing.T) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0) // both would block
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(pair[0]) })
	for err == nil {
		err = Send(pair[0], []byte("beat"))
	}
	if !errors.Is(err, unix.EAGAIN) {
		t.Errorf("nobody reads: %v", err)
	}
	_ = unix.Close(pair[1])
	if err := Send(pair[0], []byte("beat")); err == nil {
		t.Error("a message was sent to a closed socket")
	}
}

func TestMissing(t *testing.T) {
	dir := t.TempDir()
	for path, want := range map[string]bool{dir: false, filepath.Join(dir, "file"): true, filepath.Join(dir, "no", "file"): true} {
		if Missing(path) != want {
			t.Errorf("%s is missing: %t", path, !want)
		}
	}
}
