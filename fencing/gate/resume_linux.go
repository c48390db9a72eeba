package gate

import (
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/host/boottime"
)

// This file keeps the VIPs open during a live upgrade, in which a new daemon takes them over from the previous one. The new process has to
// replace the tables, because its rules may differ from those of the previous process. If it installed them shut and armed the VIPs
// afterwards, the kernel would drop the clients' packets in between, and a client whose SYN is dropped waits for a second. So the
// transaction that replaces the tables also arms those VIPs.
//
// A timeout counts from the moment at which the kernel processes it. A process that is frozen just before it sends the transaction would
// therefore open the VIPs after their deadlines. To prevent that, the process first puts a ticket into the old tables: an element that
// expires soon. The transaction deletes the ticket, and fails if the ticket has expired.
//
// For example, if 2 s of the permission are left, the ticket lasts 0.5 s and the VIP's timeout is 1 s. Even if the kernel accepts the
// ticket at the last moment, it has another 0.5 s to finish the transaction. If it takes longer, the process shuts the VIP at once.

// minResume is the shortest time that has to be left of a permission for its VIP to stay open. With less time, the ticket would be so
// short that it could expire before it is used, and then all VIPs would be shut.
const minResume = 100 * time.Millisecond

// Resume is like [Open], but the gate does not block frames that this host only bridges, if the kernel can tell them from routed packets.
//
// In a live upgrade, Resume guards the VIPs in deadlines without shutting them, so none of their packets is dropped.
// They stay open for only a part of their time, and the caller has to Arm them next. All other guarded VIPs are shut.
//
// A VIP in deadlines is shut too if its deadline is very near, if the tables do not exist, or if this process is held up for too long.
func Resume(table string, log *slog.Logger, deadlines map[netip.Addr]time.Time) (*Gate, error) {
	if l := layoutSparingBridges(table); l != nil {
		// The rules for bridges need nftables' fib expression, whose module the kernel may lack. So a failure is retried without them.
		if g, err := openLayout(l, log, deadlines); err == nil {
			return g, nil
		}
	}
	return openLayout(newLayout(table), log, deadlines)
}

// rebuildKeeping replaces the tables of the previous process, and guards the VIPs in deadlines. Those stay open if that can be done safely,
// and all other VIPs are shut. It records no deadline in g.armed. Until Arm has been called for an open VIP, Check therefore reports that
// the tables have been changed.
func (g *Gate) rebuildKeeping(deadlines map[netip.Addr]time.Time) error {
	addrs, err := plain(slices.Collect(maps.Keys(deadlines)))
	if err != nil {
		return err
	}
	now := boottime.Now()
	kept := map[netip.Addr]time.Time{}
	for _, a := range addrs {
		g.vips[a] = true // the old tables normally have it, but a firewall may have removed them
		if left := deadlines[a].Sub(now); left >= minResume && left <= maxHold {
			kept[a] = deadlines[a]
		}
	}
	if len(kept) == 0 {
		return g.rebuild()
	}
	left := firstDeadline(kept, addrs).Sub(now)
	if err = g.armTicket(left / 4); err == nil {
		// Read the clock again: if this process was frozen before it armed the ticket, the ticket ends that much later.
		err = g.replaceBy(boottime.Now().Add(left/2), kept)
	}
	if err != nil {
		return g.rebuild() // shuts all VIPs, and reports the error if it lasts
	}
	return nil
}

// replaceBy replaces the tables, unless the ticket has expired. Each VIP in deadlines is armed for the time from limit to its deadline.
// If the kernel answers after limit, those timeouts may outlast the deadlines, so replaceBy shuts the VIPs again.
func (g *Gate) replaceBy(limit time.Time, deadlines map[netip.Addr]time.Time) error {
	err := g.transact(func(c *socket) error {
		return errors.Join(g.eachSet([]netip.Addr{ticketAddr()}, 0, armedOf, c.SetDeleteElements), g.fillTables(c, deadlines, limit))
	})
	if err == nil && boottime.Now().After(limit) {
		return g.shut(slices.Collect(maps.Keys(deadlines)))
	}
	return err
}
