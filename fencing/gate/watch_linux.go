package gate

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
	"unsafe"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/host/boottime"
)

// lookEvery is the interval at which Watch asks whether anything has changed, which takes the kernel
// microseconds. A subscription would be dangerous: the kernel would make a message for each element that anybody changes, and hold
// up all renewals meanwhile. With one, loading a foreign set of 200,000 addresses took seconds and cost the claim (measured).
const lookEvery = 100 * time.Millisecond

// idleLookEvery is that interval while no VIP is armed: this host has no address that would have to be silenced.
const idleLookEvery = 250 * time.Millisecond

// generation tracks the number of nftables transactions in a network namespace.
type generation struct {
	socket *os.File // a blocking one: the Go runtime would be woken by each answer to another one
	// checked is the kernel's counter at the last check of the tables. own is the number of
	// our own transactions since.
	checked, own uint32
}

// openGeneration opens a socket in the network namespace of the calling thread.
func openGeneration() (generation, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	if err != nil {
		return generation{}, fmt.Errorf("cannot open a netlink socket: %w", hint(err))
	}
	return generation{socket: os.NewFile(uintptr(fd), "nftables generation")}, nil
}

// count runs a transaction of our own, and counts it if the kernel does. The kernel does not count one that changes nothing, and then
// the next change by somebody else would be taken for ours.
func (g *generation) count(transaction func() error) error {
	before, unknown := g.now()
	if err := transaction(); err != nil {
		return err
	}
	if after, err := g.now(); unknown == nil && err == nil && after != before {
		g.own++
	}
	return nil
}

// generationHeaders is the size of struct nlmsghdr and struct nfgenmsg, which precede the attributes.
const generationHeaders = unix.SizeofNlMsghdr + 4

// now reads the kernel's counter.
func (g *generation) now() (uint32, error) {
	var buffer [256]byte
	answer, err := g.ask(buffer[:])
	if err != nil {
		return 0, fmt.Errorf("cannot ask the kernel whether the nftables ruleset has changed: %w", err)
	}
	ad, err := netlink.NewAttributeDecoder(answer[generationHeaders:])
	if err != nil {
		return 0, fmt.Errorf("cannot tell from the kernel's answer whether the nftables ruleset has changed: %w", err)
	}
	ad.ByteOrder = binary.BigEndian
	for ad.Next() {
		if ad.Type() == unix.NFTA_GEN_ID {
			return ad.Uint32(), nil
		}
	}
	return 0, errors.New("cannot tell whether the nftables ruleset has changed: the kernel's answer has no generation ID")
}

// ask returns the kernel's answer, which has at least the headers. The kernel takes no lock for it, and answers before the request
// returns. So raw system calls will do; the usual ones wake another thread, which costs more than the request.
func (g *generation) ask(buffer []byte) ([]byte, error) {
	binary.NativeEndian.PutUint32(buffer, generationHeaders) // linux/netlink.h: length, type, flags
	binary.NativeEndian.PutUint16(buffer[4:], unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_GETGEN)
	binary.NativeEndian.PutUint16(buffer[6:], unix.NLM_F_REQUEST)
	fd := g.socket.Fd()
	n, _, errno := unix.RawSyscall(unix.SYS_WRITE, fd, uintptr(unsafe.Pointer(&buffer[0])), generationHeaders)
	if errno == 0 {
		n, _, errno = unix.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)), unix.MSG_DONTWAIT, 0, 0)
	}
	switch {
	case errno != 0:
		return nil, errno
	case n < generationHeaders:
		return nil, io.ErrUnexpectedEOF
	case binary.NativeEndian.Uint16(buffer[4:]) == unix.NLMSG_ERROR:
		return nil, hint(unix.Errno(-binary.NativeEndian.Uint32(buffer[unix.SizeofNlMsghdr:])))
	}
	return buffer[:n], nil
}

// Watch checks the tables whenever somebody else has changed anything in nftables, and restores them within a
// fraction of a second if they are damaged. It logs what it found. It blocks until ctx ends, and has to run
// on a thread in the same network namespace as Open. Without Watch, damage is only noticed at the next
// renewal, and only if tables or elements are missing. The error says that there is no timer.
func (g *Gate) Watch(ctx context.Context) error {
	tick, err := boottime.NewTimer() // a timer of package time wakes two threads, and each of them twice
	if err != nil {
		return fmt.Errorf("cannot watch solovip's nftables tables for changes: %w", err)
	}
	defer tick.Close()
	for {
		if err := tick.Set(boottime.Now().Add(lookInterval(g))); err != nil {
			return fmt.Errorf("cannot watch solovip's nftables tables for changes: %w", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-g.nudged:
		}
		if err := g.look(); err != nil {
			g.log.Error("cannot check solovip's nftables tables; trying again", "err", err)
		}
	}
}

// lookInterval returns the time until the next look.
func lookInterval(g *Gate) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.armed) == 0 {
		return idleLookEvery
	}
	return lookEvery
}

// Nudge makes Watch look now, and count its interval from here. A process that is awake anyway is then woken once less. It never blocks.
func (g *Gate) Nudge() {
	select {
	case g.nudged <- struct{}{}:
	default: // it is about to look
	}
}

// look repairs the tables if somebody else has changed them since the last look.
func (g *Gate) look() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	now, err := g.gen.now()
	if err != nil {
		return err
	}
	if now == g.gen.checked+g.gen.own {
		return nil
	}
	before := g.gen
	g.gen.checked, g.gen.own = now, 0
	found := g.check()
	if found == nil {
		return nil
	}
	if errors.Is(found, ErrGone) {
		if err = g.rebuild(); err == nil {
			g.mended.Add(1)
			g.log.Warn("somebody has changed solovip's nftables tables; restored", "found", found)
			return nil
		}
	}
	g.gen = before // so that the next look checks again
	return errors.Join(found, err)
}
