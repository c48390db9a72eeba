package neighbour

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// Announcer announces the VIPs of held claims. If garp_interval puts pauses between the packets, that may take minutes, and has to stop
// when the node no longer holds the claim. That is why Announcer is an [executor.Resource]. Only the daemon's loop may use it.
type Announcer struct {
	executor.Untimed
	bg     *background.Group
	claims *executor.Claims
	kernel *vip.Kernel
	// slow has the end of the permission for each claim whose announcements are sent in the background. Release stores nil in the pointer,
	// which stops them.
	slow map[string]*atomic.Pointer[time.Time]
}

// NewAnnouncer returns an Announcer.
func NewAnnouncer(bg *background.Group, claims *executor.Claims, kernel *vip.Kernel) *Announcer {
	return &Announcer{bg: bg, claims: claims, kernel: kernel, slow: map[string]*atomic.Pointer[time.Time]{}}
}

// Announce sends gratuitous ARP for IPv4 addresses, and neighbour advertisements for IPv6. If pauses between the packets are configured, it
// sends them in the background.
func (an *Announcer) Announce(a node.Announce) {
	set := an.claims.Instance(a.Instance)
	c := an.claims.Claim(set.Claim)
	if !c.Permitted(boottime.Now()) {
		// This process was delayed, and another node may have announced the VIPs by now. The gate would not block these packets.
		return
	}
	addrs := set.Addresses
	if a.Elsewhere {
		addrs = set.Elsewhere
	}
	addrs = slices.DeleteFunc(slices.Clone(addrs), func(addr vip.Address) bool {
		return a.Address.IsValid() && a.Address != addr.Prefix.Addr() || slices.Contains(c.Without, addr.Prefix.Addr())
	})
	// send announces some addresses, which all have to be on the same interface.
	send := func(some []vip.Address) bool {
		err := an.kernel.Announce(some[0].Interface, vips(some)...)
		if err != nil {
			an.bg.Limited.Warn("announcing an address failed", "instance", a.Instance, "err", err)
		}
		return err == nil
	}
	if set.GARP+set.GNA > 0 {
		may := an.begin(c)
		an.bg.Lanes.Run("garp "+set.Socket.Interface, func(ctx context.Context) {
			for range a.Count {
				for i, addr := range addrs {
					gap := set.GARP
					if addr.Prefix.Addr().Is6() {
						gap = set.GNA
					}
					if !may() || !send(addrs[i:i+1]) || gap > 0 && !wait.Pause(ctx, gap) {
						return
					}
				}
			}
		})
		return
	}
	// Each call of send looks the interface up. So consecutive addresses on one interface are sent together, and so are their repetitions.
	for left := a.Count; left > 0; left -= hostnet.AnnounceTogether {
		for rest := slices.Repeat(addrs, min(left, hostnet.AnnounceTogether)); len(rest) > 0; {
			n := 1
			for n < min(len(rest), hostnet.AnnounceTogether) && rest[n].Interface == rest[0].Interface {
				n++
			}
			if !send(rest[:n]) {
				return
			}
			rest = rest[n:]
			an.bg.Heart.Beat()
		}
	}
}

func vips(addrs []vip.Address) []netip.Addr {
	var all []netip.Addr
	for _, a := range addrs {
		all = append(all, a.Prefix.Addr())
	}
	return all
}

// begin records the claim's deadline for announcements in the background. It returns a function that reports whether the node still holds
// the claim with permission. Any goroutine may call that function.
func (an *Announcer) begin(c *executor.Claim) (may func() bool) {
	end := cmp.Or(an.slow[c.Name], new(atomic.Pointer[time.Time]))
	an.slow[c.Name] = end
	end.Store(new(c.Until))
	return func() bool { until := end.Load(); return until != nil && !executor.Late(*until, boottime.Now()) }
}

// Acquire does nothing, because the node asks for announcements with an action of their own.
func (*Announcer) Acquire(*executor.Claim) error { return nil }

// Extend passes the renewed deadlines on to the announcements that are under way.
func (an *Announcer) Extend(all []*executor.Claim) []*executor.Claim {
	for _, c := range all {
		if end := an.slow[c.Name]; end != nil {
			end.Store(new(c.Until))
		}
	}
	return all
}

// Release stops the claim's announcements.
func (an *Announcer) Release(c *executor.Claim) error {
	if end := an.slow[c.Name]; end != nil {
		end.Store(nil)
		delete(an.slow, c.Name)
	}
	return nil
}

// KernelEnds returns false, because the gate does not block announcements.
func (*Announcer) KernelEnds() bool { return false }
