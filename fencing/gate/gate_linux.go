package gate

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/nftables"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/log/repeats"
	"github.com/solovip/solovip/internal/text/quote"
)

var (
	// ErrGone means that the gate's tables in the kernel were changed or removed. Until Restore has put them
	// back, guarded VIPs may be open without a limit.
	ErrGone = errors.New("solovip's nftables tables were changed or removed")
)

// maxHold is the longest time for which a VIP may be armed. Permissions last seconds, so a longer time means
// that the deadline is not on the boot clock.
const maxHold = time.Hour

// minHold is the shortest time for which a VIP is armed: one tick of the slowest kernel, at 100 Hz. A kernel may round a
// shorter timeout down to zero, which it takes as no timeout.
const minHold = 10 * time.Millisecond

// earlyBy is how long before its deadline the kernel usually shuts the gate, at most: see Arm.
const earlyBy = 20 * time.Millisecond

// slacks are how much earlier than the deadline the gate closes, for each attempt. A timeout counts from the moment at
// which the kernel processes it, so it is set shorter by the slack. An attempt that took longer than its slack is
// repeated with the next one. If the machine is too slow even for the last one, the VIP is shut.
var slacks = [...]time.Duration{10 * time.Millisecond, 50 * time.Millisecond, 250 * time.Millisecond} //nolint:gochecknoglobals // a table

// Gate controls the nftables tables that silence VIPs. Its methods are safe for concurrent use. Each is one
// transaction and blocks only for the kernel's answer. Addresses are IPv4 or IPv6; link-local IPv6 addresses,
// and no others, have a zone.
type Gate struct {
	layout *layout
	log    *slog.Logger // sums up repetitions
	mended atomic.Int64
	nudged chan struct{}

	// mu serialises transactions, so that the fields below and the kernel change together. It is held during
	// netlink calls on purpose.
	mu     sync.Mutex
	vips   map[netip.Addr]bool
	hushed map[netip.Addr]bool
	armed  map[netip.Addr]time.Time // the deadlines in the kernel, on the boot clock
	shared shared
	sock   *socket // for changes of elements; nil: not open
	gen    generation
}

// Open creates the tables inet and arp with the given name in the network namespace of the calling thread. If
// tables of this name exist, their guarded VIPs stay guarded and are shut, and their hushed VIPs stay hushed.
// Only one process at a time may use a name. Changes that others make to the tables are logged to log.
func Open(table string, log *slog.Logger) (*Gate, error) {
	return openLayout(newLayout(table), log, nil)
}

// openLayout installs the tables of a layout. The VIPs in kept are not shut: see Resume.
func openLayout(l *layout, log *slog.Logger, kept map[netip.Addr]time.Time) (*Gate, error) {
	table := l.tables[0].Name
	if table == "" || len(table) > 64 || strings.Trim(table, "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
		return nil, fmt.Errorf("invalid nftables table name %q: it must consist of 1 to 64 characters from a-z, 0-9 and _", table)
	}
	g := &Gate{layout: l, log: repeats.New(log, "found"), nudged: make(chan struct{}, 1), vips: map[netip.Addr]bool{}, hushed: map[netip.Addr]bool{}, armed: map[netip.Addr]time.Time{}}
	g.shared.members = map[netip.Addr]bool{}
	if err := g.inherit(); err != nil {
		return nil, fmt.Errorf("cannot set up nftables table %s: cannot read the existing tables: %w", table, err)
	}
	var err error
	if g.gen, err = openGeneration(); err != nil {
		return nil, fmt.Errorf("cannot set up nftables table %s: %w", table, err)
	}
	if err := install(g, kept); err != nil {
		g.drop()
		_ = g.gen.socket.Close() // report the first error
		return nil, fmt.Errorf("cannot set up nftables table %s: %w", table, cmp.Or(Missing(), err))
	}
	g.gen.own = 0 // so that the first look checks the tables
	return g, nil
}

// Guard puts the VIPs under the control of the gate. They are shut until they are armed. VIPs that are
// guarded already keep their state.
func (g *Gate) Guard(addrs []netip.Addr) error {
	addrs, err := plain(addrs)
	if err != nil {
		return fmt.Errorf("cannot add the VIPs to solovip's nftables rules: %w", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	addrs = slices.DeleteFunc(addrs, func(a netip.Addr) bool { return g.vips[a] })
	if len(addrs) == 0 {
		return nil
	}
	for _, a := range addrs {
		g.vips[a] = true
	}
	err = g.commit(func(c *socket) error {
		return g.eachSet(addrs, 0, vipsOf, c.SetAddElements)
	})
	if err != nil {
		for _, a := range addrs {
			delete(g.vips, a) // so that the next call tries again
		}
		return fmt.Errorf("cannot add %s to solovip's nftables rules: %w", list(addrs), err)
	}
	return nil
}

// Hush makes this host ignore ARP requests and neighbour solicitations for the VIPs unless they are armed,
// whether they are guarded or not. So even if somebody adds such a VIP to this host, no neighbour finds it
// here. Other packets are not affected. The VIPs replace those of earlier calls.
func (g *Gate) Hush(addrs []netip.Addr) error {
	addrs, err := plain(addrs)
	if err != nil {
		return fmt.Errorf("cannot block ARP and neighbour discovery for the VIPs in nftables: %w", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.hushed
	g.hushed = make(map[netip.Addr]bool, len(addrs))
	for _, a := range addrs {
		g.hushed[a] = true
	}
	if maps.Equal(before, g.hushed) {
		return nil
	}
	err = g.commit(func(c *socket) error {
		return errors.Join(g.remove(c, sorted(before), hushedOf, 0), g.eachSet(addrs, 0, hushedOf, c.SetAddElements))
	})
	if err != nil {
		g.hushed = before // so that the next call tries again
		return fmt.Errorf("cannot block ARP and neighbour discovery for %s in nftables: %w", list(addrs), err)
	}
	return nil
}

// Unguard removes the VIPs from the control of the gate, so that only Hush still affects them. Call it after
// the VIPs were verified to be removed from this host. VIPs that are not guarded are ignored.
func (g *Gate) Unguard(addrs []netip.Addr) error {
	addrs, err := plain(addrs)
	if err != nil {
		return fmt.Errorf("cannot remove the VIPs from solovip's nftables rules: %w", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, a := range addrs {
		delete(g.vips, a)
		delete(g.armed, a)
	}
	err = g.commitWithout(addrs, func(c *socket) error {
		return errors.Join(g.remove(c, addrs, vipsOf, 0), g.remove(c, addrs, armedOf, minHold))
	})
	if err != nil {
		return fmt.Errorf("cannot remove %s from solovip's nftables rules: %w", list(addrs), err)
	}
	return nil
}

// Arm lets the guarded VIPs speak until the given time on the boot clock, and not longer. This replaces their
// previous deadline, whether it was earlier or later. The kernel shuts them slightly before the deadline: by
// the slack and up to two of its ticks, together 18 ms at 250 Hz.
//
// After arbiter.ErrLate the VIPs are shut. After any other error they keep their previous deadline. If tables or
// elements were missing in the kernel, Arm restores all of them.
func (g *Gate) Arm(until time.Time, addrs []netip.Addr) error {
	addrs, err := plain(addrs)
	if err != nil {
		return fmt.Errorf("cannot unblock the VIPs in nftables: %w", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.armable(addrs); err != nil {
		return err
	}
	return g.armAlone(until, addrs)
}

// armable returns an error if one of the VIPs is not guarded.
func (g *Gate) armable(addrs []netip.Addr) error {
	for _, a := range addrs {
		if !g.vips[a] {
			return fmt.Errorf("cannot unblock %s in nftables: this VIP has not been added to solovip's nftables rules", a)
		}
	}
	return nil
}

// armUntil makes the attempts of Arm.
func (g *Gate) armUntil(until time.Time, addrs []netip.Addr) error {
	for _, slack := range slacks {
		start := boottime.Now()
		if rest := until.Sub(start); slack > rest/2 { // a short permission would be used up by the slack
			slack = max(slacks[0], rest/4)
		}
		left := until.Sub(start.Add(slack))
		if left > maxHold {
			return fmt.Errorf("internal error: cannot unblock %s in nftables for %v, which is implausibly long "+
				"(the deadline must be based on CLOCK_BOOTTIME)", list(addrs), quote.Duration(left))
		}
		if left < minHold {
			break
		}
		first, ticket := firstDeadline(g.armed, addrs), g.ticket(left, addrs)
		if len(ticket) > 0 && boottime.Now().Sub(start) > slack {
			continue // the ticket may outlast the deadline
		} else if ends := start.Add(left); len(ticket) > 0 && ends.Before(first) {
			first = ends
		}
		lost, err := g.arm(left, until, addrs, ticket)
		if lost && first.Before(boottime.Now().Add(earlyBy)) { // nobody has removed it: it has expired
			for _, a := range addrs {
				delete(g.armed, a)
			}
			continue
		}
		if lost {
			if err = g.rebuild(); err == nil {
				g.mended.Add(1)
				g.log.Warn("solovip's nftables tables were changed or removed, and have been restored")
			}
		}
		if err != nil {
			return fmt.Errorf("cannot unblock %s in nftables: %w", list(addrs), err)
		}
		if boottime.Now().Sub(start) <= slack {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("cannot unblock %s in nftables: %w", list(addrs), arbiter.ErrLate), g.shut(addrs))
}

// firstDeadline returns when the first of the VIPs is shut; if none is armed, an instant that does not come.
func firstDeadline(deadlines map[netip.Addr]time.Time, addrs []netip.Addr) time.Time {
	first := boottime.Now().Add(2 * maxHold)
	for _, a := range addrs {
		if at, armed := deadlines[a]; armed && at.Before(first) {
			first = at
		}
	}
	return first
}

// ticket arms an address that no host has, if one of the VIPs is shut, and returns it. Such a VIP has no element whose deletion could
// fail in arm, so the ticket stands in for that.
func (g *Gate) ticket(left time.Duration, addrs []netip.Addr) []netip.Addr {
	if !slices.ContainsFunc(addrs, func(a netip.Addr) bool { _, armed := g.armed[a]; return !armed }) {
		return nil
	}
	_ = g.armTicket(left) // without it arm fails, too, and says why
	return []netip.Addr{ticketAddr()}
}

// armTicket arms the ticket's address for the given time, whether or not it is armed already.
func (g *Gate) armTicket(lifetime time.Duration) error {
	ticket := []netip.Addr{ticketAddr()}
	return g.transact(func(c *socket) error {
		return errors.Join(g.remove(c, ticket, armedOf, lifetime), g.eachSet(ticket, lifetime, armedOf, c.SetAddElements))
	})
}

// Rehearse tests whether the kernel would accept a deadline. It changes nothing.
func (g *Gate) Rehearse() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.transact(func(c *socket) error { return g.remove(c, []netip.Addr{ticketAddr()}, armedOf, minHold) }); err != nil {
		return fmt.Errorf("nftables would not accept the timed entry that unblocks a VIP (%w)", err)
	}
	return nil
}

func ticketAddr() netip.Addr { return netip.AddrFrom4([4]byte{255, 255, 255, 255}) }

// arm makes one attempt for Arm. It returns lost if tables or elements that should exist are missing in the
// kernel. g.armed has the new deadline then.
//
// Elements that should exist are deleted and added again in the same transaction. Adding alone would leave
// the old timeout on kernels before 6.12. Deleting also catches a process that was stopped just before it
// sent the transaction and continued after the old deadline: the element has expired by then, so the whole
// transaction fails. A check of the clock before sending could not detect this.
func (g *Gate) arm(left time.Duration, until time.Time, addrs, ticket []netip.Addr) (lost bool, err error) {
	if len(g.armed) == 0 {
		g.Nudge() // Watch looks more often from now on
	}
	var fresh, known []netip.Addr
	for _, a := range addrs {
		if _, ok := g.armed[a]; ok {
			known = append(known, a)
		} else {
			fresh = append(fresh, a)
		}
	}
	err = g.transact(func(c *socket) error {
		return errors.Join(
			g.remove(c, fresh, armedOf, left), // an attempt without an answer may have left some
			g.eachSet(append(known, ticket...), 0, armedOf, c.SetDeleteElements),
			g.eachSet(addrs, left, armedOf, c.SetAddElements))
	})
	if err != nil && !isNotThere(err) {
		return false, err
	}
	for _, a := range addrs {
		g.armed[a] = until
	}
	return err != nil, nil
}

// Shut silences the VIPs at once. They stay guarded.
func (g *Gate) Shut(addrs []netip.Addr) error {
	addrs, err := plain(addrs)
	if err != nil {
		return fmt.Errorf("cannot block the VIPs in nftables: %w", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shut(addrs)
}

func (g *Gate) shut(addrs []netip.Addr) error {
	for _, a := range addrs {
		delete(g.armed, a)
	}
	err := g.commitWithout(addrs, func(c *socket) error {
		return g.remove(c, addrs, armedOf, minHold)
	})
	if err != nil {
		return fmt.Errorf("cannot block %s in nftables: %w", list(addrs), err)
	}
	return nil
}

// Mended returns how many times the tables were restored because somebody else had changed them.
func (g *Gate) Mended() int { return int(g.mended.Load()) }

// Restore rebuilds the tables with all guarded VIPs. Armed VIPs get the rest of their time.
func (g *Gate) Restore() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.rebuild(); err != nil {
		return fmt.Errorf("cannot restore solovip's nftables tables: %w", err)
	}
	return nil
}

// Close removes the tables. The Gate must not be used afterwards. Close returns an error if VIPs are still
// guarded, because they would be open.
func (g *Gate) Close() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.vips) > 0 {
		return fmt.Errorf("cannot remove solovip's nftables tables, because they still protect these VIPs: %s", list(g.guarded()))
	}
	g.drop()
	_ = g.gen.socket.Close() // an error changes nothing
	c, err := dial()
	if err != nil {
		return fmt.Errorf("cannot remove solovip's nftables tables: %w", err)
	}
	defer c.close()
	for _, t := range g.layout.tables {
		c.AddTable(t) // so that there is one to delete
		c.DelTable(t)
	}
	if err := c.flush(); err != nil {
		return fmt.Errorf("cannot remove solovip's nftables tables: %w", err)
	}
	return nil
}

// Leave ends the use of the Gate but keeps the tables, with the VIPs hushed. It is for VIPs that stay on this
// host while another host holds them.
func (g *Gate) Leave(addrs []netip.Addr) error {
	if err := g.Hush(addrs); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.drop()
	_ = g.gen.socket.Close() // an error changes nothing
	return nil
}

// commit runs one transaction. If tables or elements are missing, it rebuilds the tables from the fields of
// g, which the caller has updated before.
func (g *Gate) commit(fill func(*socket) error) error {
	err := g.transact(fill)
	if isNotThere(err) {
		if err = g.rebuild(); err == nil {
			g.mended.Add(1)
			g.log.Warn("solovip's nftables tables were changed or removed, and have been restored")
		}
	}
	return err
}

// transact changes elements in one transaction. It keeps its socket open: closing one after a deletion takes about 20
// ms, a grace period of the kernel. After an error the socket is closed, because unread answers may be left in it.
func (g *Gate) transact(fill func(*socket) error) error {
	if g.sock == nil {
		c, err := dial()
		if err != nil {
			return err
		}
		g.sock = c
	}
	err := fill(g.sock)
	if err == nil {
		err = g.gen.count(g.sock.flush)
	}
	if err != nil {
		go g.sock.close() // a short permission would not outlast that
		g.sock = nil
		return err
	}
	_ = g.sock.raw.SetReadDeadline(time.Time{}) // its timer would wake an idle process; the next flush sets it again
	return nil
}

func (g *Gate) drop() {
	if g.sock != nil {
		g.sock.close()
		g.sock = nil
	}
}

// rebuild replaces the tables by ones built from the fields of g. Armed VIPs get the rest of their time, less
// the slack. If every attempt takes longer than its slack, all VIPs are shut and the error is arbiter.ErrLate.
func (g *Gate) rebuild() error {
	for _, slack := range slacks {
		start := boottime.Now()
		answer, err := g.replace(start.Add(slack))
		if err != nil {
			return err
		}
		if len(g.armed) == 0 || answer.Sub(start) <= slack {
			return nil
		}
	}
	clear(g.armed)
	_, err := g.replace(time.Time{})
	return errors.Join(arbiter.ErrLate, err)
}

// replace makes one attempt for rebuild. Timeouts are counted from the given time. It
// returns when the kernel answered. Its socket serves the next transaction, because closing it takes about 20 ms, and VIPs may be
// waiting to be armed.
func (g *Gate) replace(from time.Time) (answer time.Time, err error) {
	c, err := dial()
	if err != nil {
		return time.Time{}, err
	}
	defer func() {
		if err != nil || g.sock != nil {
			c.close()
		} else {
			g.sock = c
		}
	}()
	maps.DeleteFunc(g.armed, func(_ netip.Addr, until time.Time) bool { return until.Sub(from) < minHold })
	if err := g.fillTables(c, g.armed, from); err != nil {
		return time.Time{}, err
	}
	if err := c.flush(); err != nil {
		return time.Time{}, err
	}
	g.gen.own++
	return boottime.Now(), nil
}

// fillTables adds the commands that replace the tables to a transaction. The VIPs in deadlines are armed, with timeouts that are counted
// from the given time. A VIP whose timeout would be too short for the kernel stays shut.
func (g *Gate) fillTables(c *socket, deadlines map[netip.Addr]time.Time, from time.Time) error {
	if err := g.layout.install(c.Conn); err != nil {
		return err
	}
	left := func(a netip.Addr) time.Duration { return deadlines[a].Sub(from) }
	armed := slices.SortedFunc(maps.Keys(deadlines), netip.Addr.Compare)
	armed = slices.DeleteFunc(armed, func(a netip.Addr) bool { return left(a) < minHold })
	return errors.Join(
		g.eachSet(g.guarded(), 0, vipsOf, c.SetAddElements),
		g.eachSet(sorted(g.shared.members), 0, sharedOf, c.SetAddElements),
		g.eachSet(sorted(g.hushed), 0, hushedOf, c.SetAddElements),
		// Use few messages, however many different deadlines there are. Hundreds of answers
		// would overflow the socket's receive buffer.
		g.eachSetFor(armed, left, armedOf, c.SetAddElements))
}

// remove deletes elements that may or may not exist. It adds them first, so that the deletion cannot fail.
// Nobody sees them in between, because a transaction takes effect as a whole.
func (g *Gate) remove(c *socket, addrs []netip.Addr, of func(pair) *nftables.Set, timeout time.Duration) error {
	return errors.Join(
		g.eachSet(addrs, timeout, of, c.SetAddElements),
		g.eachSet(addrs, 0, of, c.SetDeleteElements))
}

func vipsOf(p pair) *nftables.Set   { return p.vips }
func armedOf(p pair) *nftables.Set  { return p.armed }
func sharedOf(p pair) *nftables.Set { return p.shared }
func hushedOf(p pair) *nftables.Set { return p.hushed }

// eachSet applies a command to every set that some of the addresses belong to.
func (g *Gate) eachSet(addrs []netip.Addr, timeout time.Duration, of func(pair) *nftables.Set,
	do func(*nftables.Set, []nftables.SetElement) error,
) error {
	return g.eachSetFor(addrs, func(netip.Addr) time.Duration { return timeout }, of, do)
}

// eachSetFor is like eachSet, with a timeout for each address.
func (g *Gate) eachSetFor(addrs []netip.Addr, timeout func(netip.Addr) time.Duration, of func(pair) *nftables.Set,
	do func(*nftables.Set, []nftables.SetElement) error,
) error {
	for _, p := range g.layout.pairs {
		if of(p) == nil {
			continue
		}
		for _, portion := range p.elements(addrs, timeout) {
			if err := do(of(p), portion); err != nil {
				return fmt.Errorf("cannot update nftables set %s: %w", of(p).Name, err)
			}
		}
	}
	return nil
}

// guarded returns the guarded VIPs, sorted.
func (g *Gate) guarded() []netip.Addr { return sorted(g.vips) }

func sorted(addrs map[netip.Addr]bool) []netip.Addr {
	return slices.SortedFunc(maps.Keys(addrs), netip.Addr.Compare)
}

// plain returns the addresses sorted and without duplicates, or an error if one cannot be stored in a set.
func plain(addrs []netip.Addr) ([]netip.Addr, error) {
	for _, a := range addrs {
		if !a.IsValid() || a.IsUnspecified() || a.Is4In6() || (a.Zone() != "") != (kindOf(a) == linkLocal) || len(a.Zone()) >= nameBytes {
			return nil, fmt.Errorf("%q is neither a plain IPv4 or IPv6 address nor a link-local address with an interface", a)
		}
	}
	return slices.Compact(slices.SortedFunc(slices.Values(addrs), netip.Addr.Compare)), nil
}

// list formats addresses for a message. It names the first four and counts the others.
func list(addrs []netip.Addr) string {
	const most = 4
	var b strings.Builder
	for i, a := range addrs {
		if i == most {
			fmt.Fprintf(&b, " and %d more", len(addrs)-most)
			break
		}
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(a.String())
	}
	return b.String()
}
