package neighbour

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/daemon/hostnet"
	"github.com/solovip/solovip/internal/executor"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// Prober asks and listens who else has virtual addresses. It is an [executor.Follower]. Only the daemon's loop may use it.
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

// question is an address that is asked about on a link.
type question struct {
	iface string
	addr  netip.Addr
}

// reply is the stations that have answered a question, or why it could not be asked.
type reply struct {
	stations []vip.MAC
	err      error
}

// probing is what is asked for one claim.
type probing struct {
	claim   string
	of      executor.Generation
	addrs   []question
	members []question // on the link of the first address
	self    question   // this host's own address, if proxies have to be told from hosts
}

// Probe asks on the links, beside the loop, which stations have the addresses of claims, and whether members are among them.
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

// askLinks asks all questions at the same time. Those for one link share sockets: when a holder of a thousand claims dies, a
// socket for each would cost more than taking them.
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
	for _, member := range p.members { // on another link it does not answer
		if slices.ContainsFunc(replies[member].stations, func(mac vip.MAC) bool {
			// A device that answers for this host's own address answers for everybody (proxy ARP), and is no member.
			return !slices.Contains(replies[p.self].stations, mac) && slices.ContainsFunc(ev.Answers, func(s arbiter.Station) bool { return s.MAC == mac.String() })
		}) {
			ev.Members = append(ev.Members, member.addr)
		}
	}
	return ev
}

// probeTargets returns a claim's addresses with the interfaces on which to probe for them. For an interface with a virtual
// MAC that is the one below it: a probe sent from the virtual MAC would make switches send the holder's traffic here.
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
