package neighbour

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// Prober finds out whether other stations use a VIP, both by asking and by listening. It is an [executor.Follower]. Only the daemon's loop
// may use it.
type Prober struct {
	bg        *background.Group
	claims    *executor.Claims
	host      *hostnet.Host
	conflicts conflictProbe
	observers observers
}

// NewProber returns a Prober that listens nowhere yet.
func NewProber(bg *background.Group, claims *executor.Claims, host *hostnet.Host) *Prober {
	return &Prober{bg: bg, claims: claims, host: host, observers: observers{on: map[observed]observer{}}}
}

// probeLimit is how long a station may take to answer a probe. The node waits a little longer for the result.
const probeLimit = 400 * time.Millisecond

// question is an address to probe for, and the interface on which to do so.
type question struct {
	iface string
	addr  netip.Addr
}

// reply holds the stations that have answered a question, or the reason why the probe could not be sent.
type reply struct {
	stations []vip.MAC
	err      error
}

// probing holds the questions for one claim.
type probing struct {
	claim   string
	of      executor.Generation
	addrs   []question // the claim's VIPs
	members []question // the members' own addresses, asked on the link of the first VIP
	self    question   // this host's own address, for which only a proxy answers; zero if it is not needed
}

// Probe asks, in the background, which stations have the VIPs of the given claims, and posts a result for each claim. It also asks for the
// members' own addresses, so that the MAC addresses show whether a station with a VIP is a member.
func (n *Prober) Probe(actions []node.ProbeAddresses) {
	var all []probing
	var questions []question
	for _, a := range actions {
		p := probing{claim: a.Claim, of: n.claims.Claim(a.Claim).Generation}
		for _, addr := range n.probeTargets(a.Claim) {
			p.addrs = append(p.addrs, question{addr.Interface, addr.Prefix.Addr()})
		}
		if len(p.addrs) > 0 && (len(a.Members) > 0 || a.Proxies) {
			p.self = question{p.addrs[0].iface, n.claims.Settings().Self.Addr}
			for _, member := range a.Members {
				p.members = append(p.members, question{p.self.iface, member})
			}
			questions = append(append(questions, p.members...), p.self)
		}
		all, questions = append(all, p), append(questions, p.addrs...)
	}
	n.bg.Go(func() {
		replies := n.askLinks(questions)
		for _, p := range all {
			n.bg.PostResult(p.of, p.result(replies))
		}
	})
}

// askLinks sends all probes at the same time. The probes for one link share sockets: when the holder of a thousand claims dies, opening a
// socket for each claim would take longer than taking the claims.
func (n *Prober) askLinks(questions []question) map[question]reply {
	ctx, cancel := context.WithTimeout(n.bg.Ctx, probeLimit)
	defer cancel()
	replies, byLink := map[question]reply{}, map[observed][]netip.Addr{}
	for _, q := range questions {
		if _, asked := replies[q]; !asked {
			on := observed{iface: q.iface, six: q.addr.Is6()}
			replies[q], byLink[on] = reply{}, append(byLink[on], q.addr)
		}
	}
	var mu sync.Mutex // guards replies
	var probes sync.WaitGroup
	for on, addrs := range byLink {
		for some := range slices.Chunk(addrs, vip.ProbeAtOnce) {
			probes.Go(func() {
				owners, err := n.host.Kernel.Probe(ctx, on.iface, some...)
				mu.Lock()
				defer mu.Unlock()
				for _, addr := range some {
					replies[question{on.iface, addr}] = reply{owners[addr], err}
				}
			})
		}
	}
	probes.Wait()
	return replies
}

// result returns what the replies say about the claim.
func (p probing) result(replies map[question]reply) node.AddressesProbed {
	ev := node.AddressesProbed{Claim: p.claim, Proxied: len(replies[p.self].stations) > 0}
	for _, q := range p.addrs {
		ev.Err = cmp.Or(ev.Err, replies[q].err)
		for _, mac := range replies[q].stations {
			ev.Answers = append(ev.Answers, arbiter.Station{MAC: mac.String(), Address: q.addr})
			ev.Proxied = ev.Proxied && slices.Contains(replies[p.self].stations, mac)
		}
	}
	for _, member := range p.members { // a member on a different link does not answer
		if slices.ContainsFunc(replies[member].stations, func(mac vip.MAC) bool {
			// A device that answers for this host's own address answers for everybody (proxy ARP), and is no member.
			return !slices.Contains(replies[p.self].stations, mac) && slices.ContainsFunc(ev.Answers, func(s arbiter.Station) bool { return s.MAC == mac.String() })
		}) {
			ev.Members = append(ev.Members, member.addr)
		}
	}
	return ev
}

// probeTargets returns a claim's VIPs, each with the interface on which to probe for it. For an interface with a virtual MAC, that is the
// underlying interface: a probe from the virtual MAC would make the switches send the holder's traffic to this host.
func (n *Prober) probeTargets(claim string) []vip.Address {
	set := n.claims.Claim(claim).Settings
	all := slices.Clone(set.Addresses)
	for _, in := range set.Instances {
		for _, l := range n.claims.Instance(in).Links {
			for i := range all {
				if all[i].Interface == l.Name {
					all[i].Interface = l.Base
				}
			}
		}
	}
	return all
}
