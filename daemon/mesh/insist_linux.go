package mesh

import (
	"net"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
)

// A member that has fallen silent may be a virtual machine that its hypervisor has paused. When it goes on, its clock has
// stood still, and it answers for the addresses that it had. So a holder insists: it tells such a member again and again
// what it holds, and the first packet that arrives there ends that.
const (
	insistEvery    = 20 * time.Millisecond
	insistPerClaim = 200 * time.Microsecond // longer reports are sent less often
	insistFor      = 10 * time.Minute
	keepEvery      = time.Second
)

// insist sends this member's report to lost peers, and sets the timer for the next time. Only announceLoop calls it.
func (m *Mesh) insist(next *time.Timer) {
	lost, claims := m.lost()
	if len(lost) == 0 {
		return
	}
	if now := boottime.Now(); now.Sub(m.kept) > keepEvery && m.keeping.CompareAndSwap(false, true) {
		m.kept = now
		m.work.Go(func() { // a router has many neighbours, and no report may wait for their list
			defer m.keeping.Store(false)
			if err := keepNeighbours(lost); err != nil {
				m.cfg.Logger.Debug("cannot keep the MAC addresses of unreachable mesh peers", "err", err)
			}
		})
	}
	m.sendReports(lost, false)
	next.Reset(insistEvery + time.Duration(claims)*insistPerClaim)
}

// lost returns the peers that have fallen silent without leaving, and the number of claims in this member's report. If this
// member holds nothing, nobody is lost.
func (m *Mesh) lost() (lost []*peer, claims int) {
	now := boottime.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range *m.peers.Load() {
		if silence := now.Sub(p.heard); !p.heard.IsZero() && !p.left && silence > silentAfter*m.cfg.Interval && silence < insistFor {
			lost = append(lost, p)
		}
	}
	if len(lost) == 0 || m.own == nil || !slices.ContainsFunc(m.own.Claims, func(c arbiter.ClaimReport) bool { return c.Holds }) {
		return nil, 0
	}
	return lost, len(m.own.Claims)
}

// keepNeighbours makes the kernel remember the hardware addresses of these peers. Otherwise it forgets them after some
// seconds without an answer, and then holds packets back while it asks for them, once a second. If a peer has another
// hardware address now, its own ARP packets tell the kernel.
func keepNeighbours(peers []*peer) error {
	known, err := netlink.NeighList(0, 0)
	if err != nil {
		return err
	}
	const usable = unix.NUD_REACHABLE | unix.NUD_STALE | unix.NUD_DELAY | unix.NUD_PROBE
	for _, n := range known {
		if n.State&usable == 0 || !slices.ContainsFunc(peers, func(p *peer) bool { return n.IP.Equal(net.IP(p.Addr.AsSlice())) }) {
			continue
		}
		n.State = unix.NUD_STALE
		if err := netlink.NeighSet(&n); err != nil {
			return err
		}
	}
	return nil
}
