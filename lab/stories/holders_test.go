package stories_test

import (
	"net"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

// oneHolder asks by ARP, a hundred times a second until the test ends, who has the address. The test fails if two hosts answer the same
// question.
func (m *machine) oneHolder(tb testing.TB, addr string) {
	tb.Helper()
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		if err := m.askWhoHas(tb, net.ParseIP(addr).To4(), stop); err != nil {
			tb.Errorf("ask on %s who has %s: %v", m.name, addr, err)
		}
	}()
	tb.Cleanup(func() { close(stop); <-ended })
}

// askWhoHas does the work of oneHolder, until stop is closed.
func (m *machine) askWhoHas(tb testing.TB, ip net.IP, stop chan struct{}) error {
	tb.Helper()
	ns, err := os.Open("/run/netns/" + m.b.ns(m.name))
	if err != nil {
		return err
	}
	defer ns.Close()
	if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		return err
	}
	conn, err := packet.Listen(eth0, packet.Raw, unix.ETH_P_ARP, nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	everybody, buffer := net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, make([]byte, 128)
	for seq := uint32(1); ; seq++ {
		select {
		case <-stop:
			return nil
		default:
		}
		// The question comes from 0.0.0.0, which nobody remembers, and from a hardware address with its number, to which the answers go.
		asker := []byte{0x02, 0x51, byte(seq >> 24), byte(seq >> 16), byte(seq >> 8), byte(seq)}
		frame := slices.Concat([]byte(everybody), eth0.HardwareAddr, []byte{0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, 1}, asker, make([]byte, 4+6), []byte(ip))
		if _, err := conn.WriteTo(frame, &packet.Addr{HardwareAddr: everybody}); err != nil {
			return err
		}
		var answered []string
		for until := time.Now().Add(10 * time.Millisecond); conn.SetReadDeadline(until) == nil; {
			n, _, err := conn.ReadFrom(buffer)
			if err != nil {
				break // the time is up
			}
			if from := net.HardwareAddr(buffer[22:28]).String(); n >= 42 && buffer[21] == 2 && slices.Equal(buffer[32:38], asker) && !slices.Contains(answered, from) {
				answered = append(answered, from)
			}
		}
		if len(answered) > 1 {
			tb.Errorf("%s: two holders of %v: %v", time.Now().Format("15:04:05.000"), ip, answered)
		}
	}
}
