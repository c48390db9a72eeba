package selftest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/fencing/gate"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/descriptor"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/witness"
)

// addressLimit is how long the address may stay after its deadline. The kernel counts address lifetimes in
// whole seconds and checks them periodically: 1.3 s is usual.
const addressLimit = 10 * time.Second

// blindLimit is the longest gap between questions around the deadline for a round to count.
const blindLimit = 50 * time.Millisecond

var errBusy = errors.New("this machine is too busy to finish the test; no fault was found in the completed rounds")

// attempts is the maximum number of rounds played for each round that has to count.
const attempts = 8

// stage is the pair of namespaces and their contents.
type stage struct {
	opt Options
	eye *eye
}

// runStage runs the test. The process must have a network namespace of its own.
func runStage(ctx context.Context, opt Options) error {
	s := &stage{opt: opt}
	if err := s.build(); err != nil {
		return err
	}
	defer s.eye.close()
	conn, err := echo(ctx)
	if err != nil {
		return fmt.Errorf("cannot start the UDP echo server for the test: %w", err)
	}
	defer conn.Close()
	done := make(chan struct{})
	defer close(done)
	go s.eye.ask(done)
	go s.eye.hearUDP()
	go s.eye.hearARP()
	s.say("%s: a test process holds an address with a permission of %v, which it renews every %v. The process is frozen %d times\n",
		kernel(), quote.Duration(hold), quote.Duration(renew), opt.Rounds)
	var margins []time.Duration
	failed := false
	for i := 0; len(margins) < 2*opt.Rounds; i++ {
		r, err := s.round(ctx, i)
		if err != nil {
			return err
		}
		if r.blind > blindLimit && r.udp >= 0 && r.arp >= 0 {
			s.say("round %d  skipped: this machine was too busy, and sent no probes for %v\n", i+1, quote.Duration(r.blind))
			if i+1 >= attempts*opt.Rounds {
				return errBusy
			}
			continue
		}
		margins = append(margins, r.udp, r.arp)
		failed = failed || r.udp < 0 || r.arp < 0 || r.off > addressLimit
		s.say("round %d  UDP blocked %v before the deadline, ARP %v before; the address was removed %v after the deadline\n",
			i+1, round(r.udp), round(r.arp), round(r.off))
	}
	if failed {
		s.say("FAILED: the address still answered after the deadline, or was not removed within %v\n", quote.Duration(addressLimit))
		return ErrFailed
	}
	s.sayLate(ctx, -slices.Min(margins))
	s.say("passed: blocked between %v and %v before the deadline, never after it (probed every %v)\n",
		round(slices.Min(margins)), round(slices.Max(margins)), askEvery)
	return nil
}

// sayLate prints how late a stop can be on this kernel. seen is how long after the deadline the last answer was seen.
func (s *stage) sayLate(ctx context.Context, seen time.Duration) {
	g, err := gate.Open(gateTable, slog.New(slog.DiscardHandler)) // it ends with the namespace
	late := time.Duration(0)
	if err == nil {
		late, err = g.Late(ctx)
	}
	if err != nil {
		s.say("cannot measure how late this kernel may block an expired VIP: %v\n", err)
		return
	}
	s.say("this kernel may block an expired VIP up to %v late; with `timing auto`, a node measures this itself when it starts\n",
		quote.Duration(witness.LateBy(max(late, seen))))
}

func (s *stage) say(format string, args ...any) {
	_, _ = fmt.Fprintf(s.opt.Out, format, args...) // there is nowhere to report an error
}

func round(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }

// build creates a veth pair to a second namespace and opens the eye's sockets there. These
// sockets keep the second namespace alive.
func (s *stage) build() error {
	return onThread(func() error {
		here, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(here)
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("cannot create a network namespace: %w", err)
		}
		cable := &netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: eyeLink}, PeerName: stageLink, PeerNamespace: netlink.NsFd(here)}
		if err := netlink.LinkAdd(cable); err != nil {
			return fmt.Errorf("cannot create a veth pair: %w", err)
		}
		if err := bringUp(eyeLink, eyeAddr.String()); err != nil {
			return err
		}
		err = onThread(func() error {
			if err := unix.Setns(here, unix.CLONE_NEWNET); err != nil {
				return err
			}
			return errors.Join(bringUp("lo", ""), bringUp(stageLink, stageAddr.String()))
		})
		if err != nil {
			return err
		}
		s.eye, err = newEye()
		return err
	})
}

func bringUp(name, addr string) error {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return fmt.Errorf("cannot find %s: %w", name, err)
	}
	if addr != "" {
		a, err := netlink.ParseAddr(addr)
		if err != nil {
			return err
		}
		if err := netlink.AddrAdd(link, a); err != nil {
			return fmt.Errorf("cannot add %s to %s: %w", addr, name, err)
		}
	}
	if err := netlink.LinkSetUp(link); err != nil {
		return fmt.Errorf("cannot bring %s up: %w", name, err)
	}
	return nil
}

// onThread calls f on a thread of its own, which ends after the call.
func onThread(f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread exits and its namespace with it
		done <- f()
	}()
	return <-done
}

// figures are the results of a round: how long before the deadline the latest answered UDP and ARP questions
// were sent, how long after the deadline the address was removed, and the longest gap between questions.
type figures struct{ udp, arp, off, blind time.Duration }

// renewals is the number of renewals before the holder is frozen.
const renewals = 4

// round starts a holder, freezes it, and measures when the address falls silent.
func (s *stage) round(ctx context.Context, number int) (figures, error) {
	cmd, out, err := startHolder(s.opt.Again)
	if err != nil {
		return figures{}, fmt.Errorf("cannot start the test process that holds the address: %w", err)
	}
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // killed: its exit status means nothing
	}()
	lines := bufio.NewScanner(out)
	_, _, before := s.eye.seen()
	for range renewals {
		if !lines.Scan() {
			return figures{}, errors.New("the test process that holds the address has exited: see the output above")
		}
	}
	if _, _, now := s.eye.seen(); now == before {
		return figures{}, errors.New("the test address does not answer even while it is held, so the test cannot run")
	}
	// Freeze at a different point between two renewals in each round.
	if !wait.Pause(ctx, time.Duration(number)*renew/7%renew) {
		return figures{}, ctx.Err()
	}
	if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return figures{}, fmt.Errorf("cannot freeze the test process that holds the address: %w", err)
	}
	deadline, err := lastDeadline(lines, out)
	if err != nil {
		return figures{}, err
	}
	off, err := waitOff(ctx, deadline)
	if err != nil {
		return figures{}, err
	}
	udp, arp, _ := s.eye.seen()
	return figures{deadline.Sub(udp), deadline.Sub(arp), off.Sub(deadline), s.eye.blind(deadline.Add(-hold), deadline)}, nil
}

// lastDeadline returns the last deadline that the frozen holder has printed.
func lastDeadline(lines *bufio.Scanner, out io.ReadCloser) (time.Time, error) {
	last := lines.Text()
	if pipe, ok := out.(interface{ SetReadDeadline(time.Time) error }); ok {
		if err := pipe.SetReadDeadline(time.Now().Add(50 * time.Millisecond)); err != nil {
			return time.Time{}, err
		}
		for lines.Scan() {
			last = lines.Text()
		}
	}
	ns, err := parseDeadline(last)
	return boottime.At(time.Duration(ns)), err
}

// waitOff waits until the address is removed, and returns the time.
func waitOff(ctx context.Context, deadline time.Time) (time.Time, error) {
	for {
		link, err := net.InterfaceByName(stageLink)
		if err != nil {
			return time.Time{}, err
		}
		addrs, err := link.Addrs()
		if err != nil {
			return time.Time{}, err
		}
		now := boottime.Now()
		there := slices.ContainsFunc(addrs, func(a net.Addr) bool { return a.String() == vipAddr.String() })
		if !there && now.After(deadline) || now.Sub(deadline) > 2*addressLimit {
			return now, nil
		}
		if !wait.Pause(ctx, 5*time.Millisecond) {
			return time.Time{}, ctx.Err()
		}
	}
}

// freebind allows binding to an address that does not exist yet.
func freebind(_, _ string, c syscall.RawConn) error {
	return descriptor.UseRaw(c, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_FREEBIND, 1) })
}
