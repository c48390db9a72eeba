package gate

import (
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
)

// leftOpen returns the gate of a previous process, which has left these VIPs on the host and armed for a minute.
func (l *link) leftOpen(vips ...netip.Addr) *Gate {
	l.t.Helper()
	g := open(l.t)
	check(l.t, g.Guard(vips))
	check(l.t, g.Arm(boottime.Now().Add(time.Minute), vips))
	for _, a := range vips {
		l.hold(a)
	}
	return g
}

func resume(tb testing.TB, deadlines map[netip.Addr]time.Time) *Gate {
	tb.Helper()
	g, err := Resume("solovip_test", slog.New(slog.DiscardHandler), deadlines)
	check(tb, err)
	return g
}

// maySend reports whether the kernel lets a packet leave from this VIP.
func maySend(tb testing.TB, from netip.Addr) bool {
	tb.Helper()
	client := "10.9.0.2:9000"
	if from.Is6() {
		client = "[fd09::2]:9000"
	}
	dialer := net.Dialer{LocalAddr: &net.UDPAddr{IP: from.AsSlice()}}
	conn, err := dialer.DialContext(tb.Context(), "udp", client)
	check(tb, err)
	_, err = conn.Write([]byte("still here"))
	check(tb, conn.Close())
	return err == nil
}

// After a live upgrade the adopted VIPs are open before the new process has armed them. The previous process's other VIPs are shut.
func TestResumeKeepsOnlyTheAdoptedVIPsOpen(t *testing.T) {
	newLink(t).leftOpen(vip, vip2, vip6)
	deadline := boottime.Now().Add(time.Minute)
	g := resume(t, map[netip.Addr]time.Time{vip: deadline, vip6: deadline})
	for a, want := range map[netip.Addr]bool{vip: true, vip6: true, vip2: false} {
		if got := maySend(t, a); got != want {
			t.Errorf("%v may send: %t, want %t", a, got, want)
		}
	}
	check(t, g.Arm(deadline, []netip.Addr{vip, vip6}))
	check(t, g.Check())
	if g.Mended() > 0 {
		t.Error("the first Arm has taken the resumed tables for damaged")
	}
}

// The new process may be frozen right after Resume, so the kernel's timeout has to leave room for a late transaction.
func TestResumedVIPGetsHalfOfItsTime(t *testing.T) {
	newLink(t).leftOpen(vip)
	g := resume(t, map[netip.Addr]time.Time{vip: boottime.Now().Add(time.Minute)})
	elements, err := g.sock.GetSetElements(g.layout.pairs[0].armed)
	check(t, err)
	if len(elements) != 1 || elements[0].Timeout <= 0 || elements[0].Timeout > time.Minute/2 {
		t.Errorf("with a minute left, the armed elements are %+v", elements)
	}
}

// The kernel accepts the ticket, but is so slow that the VIP's timeout would outlast the deadline.
func TestSlowKernelWhileResuming(t *testing.T) {
	g := newLink(t).leftOpen(vip)
	check(t, g.armTicket(time.Minute))
	check(t, g.replaceBy(boottime.Now(), map[netip.Addr]time.Time{vip: boottime.Now().Add(time.Minute)}))
	if maySend(t, vip) {
		t.Error("the VIP is open although the transaction has ended after its limit")
	}
}

func TestResumeShutsVIPsWithUnusableDeadlines(t *testing.T) {
	newLink(t).leftOpen(vip, vip2, vip6)
	now := boottime.Now()
	resume(t, map[netip.Addr]time.Time{vip: now.Add(minResume / 2), vip2: now.Add(2 * maxHold), vip6: now.Add(time.Minute)})
	if maySend(t, vip) || maySend(t, vip2) {
		t.Error("a VIP is open although its deadline is very near, or is not on the boot clock")
	}
	if !maySend(t, vip6) {
		t.Error("the unusable deadlines of other VIPs have shut a VIP that has a good one")
	}
}

// A firewall may remove the tables between the two processes. The new process installs them again, with the VIP guarded.
func TestResumeWithoutTables(t *testing.T) {
	newUntimedLink(t).hold(vip)
	g := resume(t, map[netip.Addr]time.Time{vip: boottime.Now().Add(time.Minute)})
	check(t, g.Check())
	if maySend(t, vip) {
		t.Error("the VIP is open although it was never armed")
	}
}

// A process is frozen between its ticket and the transaction that replaces the tables. The kernel has to refuse that transaction.
func TestFrozenWhileResuming(t *testing.T) {
	g := newLink(t).leftOpen(vip)
	check(t, g.Shut([]netip.Addr{vip}))
	const lifetime = 50 * time.Millisecond
	check(t, g.armTicket(lifetime))
	until(boottime.Now().Add(lifetime + lateAtMost))
	limit := boottime.Now().Add(time.Minute)
	err := g.replaceBy(limit, map[netip.Addr]time.Time{vip: limit.Add(time.Minute)})
	if !isNotThere(err) || maySend(t, vip) {
		t.Errorf("the kernel has accepted the tables after the ticket had expired (error: %v)", err)
	}
}

// A node with a thousand VIPs, each with a deadline of its own, still fits them into one transaction.
func TestResumeManyVIPs(t *testing.T) {
	l := newLink(t)
	many := vipsFrom(1000)
	previous := l.leftOpen(vip)
	check(t, previous.Guard(many))
	deadlines := map[netip.Addr]time.Time{vip: boottime.Now().Add(time.Minute)}
	for _, a := range many {
		deadlines[a] = boottime.Now().Add(time.Minute)
	}
	resume(t, deadlines)
	if !maySend(t, vip) {
		t.Error("the VIP is shut")
	}
}
