package cluster

import (
	"encoding/binary"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/sys/unix"
)

// ForbidTwoHolders asks by ARP, a hundred times a second until tb ends, who has the IPv4 address. tb fails if two hosts answer
// the same question.
func (h *Host) ForbidTwoHolders(tb testing.TB, addr string) {
	tb.Helper()
	var over atomic.Bool
	var asking sync.WaitGroup
	asking.Go(func() {
		if err := h.watchHolders(tb, net.ParseIP(addr).To4(), &over); err != nil {
			tb.Errorf("ask on %s who has %s: %v", h.Name, addr, err)
		}
	})
	tb.Cleanup(func() {
		over.Store(true)
		asking.Wait()
	})
}

// enter moves the calling goroutine into the host's network for good.
func (h *Host) enter() error {
	ns, err := os.Open(h.NamespacePath())
	if err != nil {
		return err
	}
	defer ns.Close()
	runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
	return unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
}

// watchHolders does the work of ForbidTwoHolders. It needs a goroutine of its own.
func (h *Host) watchHolders(tb testing.TB, ip net.IP, over *atomic.Bool) error {
	tb.Helper()
	if err := h.enter(); err != nil {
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
	everybody := []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
	request := []byte{0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, 1}
	for seq := uint32(1); !over.Load(); seq++ {
		// The question comes from 0.0.0.0, which nobody remembers, and from a hardware address with its number, to which the answers go.
		asker := binary.BigEndian.AppendUint32([]byte{0x02, 0x51}, seq)
		frame := slices.Concat[[]byte](everybody, eth0.HardwareAddr, request, asker, make([]byte, 4+6), ip)
		if _, err := conn.WriteTo(frame, &packet.Addr{HardwareAddr: everybody}); err != nil {
			return err
		}
		if holders := answersTo(conn, asker); len(holders) > 1 {
			tb.Errorf("%s: two holders of %v: %v", time.Now().Format("15:04:05.000"), ip, holders)
		}
	}
	return nil
}

// answersTo returns the hardware addresses that answer the asker within 10 ms.
func answersTo(conn *packet.Conn, asker []byte) (holders []string) {
	buffer := make([]byte, 128)
	for until := time.Now().Add(10 * time.Millisecond); conn.SetReadDeadline(until) == nil; {
		n, _, err := conn.ReadFrom(buffer)
		if err != nil {
			break // the time is up
		}
		from := net.HardwareAddr(buffer[22:28]).String()
		isAnswer := n >= 42 && buffer[21] == 2 && slices.Equal(buffer[32:38], asker)
		if isAnswer && !slices.Contains(holders, from) {
			holders = append(holders, from)
		}
	}
	return holders
}
