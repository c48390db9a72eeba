package provision

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/cmd/internal/firewall"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
)

// This file tests whether firewalls block the traffic that a cluster needs, and tells the operator what to allow.

// probeTimeout is the timeout for a test connection. It is long enough for TCP to resend a lost SYN.
const probeTimeout = 2 * time.Second

// printTraffic prints which traffic the hosts of a new cluster have to let in.
func (h Host) printTraffic(ctx context.Context, self config.Member, meshPort uint16, lease bool) {
	h.progress("\nsolovip changes no firewall rules. If you use a firewall, allow this traffic on all hosts before the first node "+
		"joins.\n\n%s\n%s",
		firewall.Advice("this host", firewall.ToWitness(meshPort, lease), firewall.Running(ctx, interfaceOf(self.Addr))),
		balancersAdvice(meshPort))
}

func balancersAdvice(meshPort uint16) string {
	return firewall.Advice("each node", firewall.ToBalancer(meshPort), firewall.Usual())
}

// withAllTraffic extends the error of a join that cannot even connect to the enrolment service, by listing all the traffic that a cluster
// needs. The other ports are then probably blocked too, but cannot be tested, because only the witness's host knows which they are.
func withAllTraffic(ctx context.Context, server netip.AddrPort, err error) error {
	if err == nil || Probe(ctx, server.String(), probeTimeout) == nil {
		return err
	}
	witness := firewall.Advice("the witness's host", firewall.ToWitness(usualMeshPort, true), firewall.Usual())
	return fmt.Errorf("%w\n\nNothing was changed. A cluster with a witness and the usual ports needs all of this traffic to be "+
		"allowed:\n\n%s\n%s",
		err, witness, strings.TrimSpace(balancersAdvice(usualMeshPort)))
}

// blockage describes one kind of traffic that does not reach a host.
type blockage struct {
	to    config.Member
	text  string
	fatal bool // the node must not start
}

// checkTraffic tests all the traffic that it can, and reports everything that is blocked at once. It returns an error if the node must not
// start, and only prints a warning otherwise.
func (j joiner) checkTraffic(ctx context.Context) error {
	found := j.findBlockages(ctx)
	if len(found) == 0 {
		return nil
	}
	var text strings.Builder
	for _, b := range found {
		fmt.Fprintf(&text, "  to %s: %s\n", b.to.Name, b.text)
	}
	advised := map[string]bool{}
	for _, b := range found {
		if !advised[b.to.Name] {
			text.WriteString("\n" + j.adviceFor(ctx, b.to))
		}
		advised[b.to.Name] = true
	}
	if slices.ContainsFunc(found, func(b blockage) bool { return b.fatal }) {
		return fmt.Errorf("nothing was started or stopped, because this traffic does not arrive:\n"+
			"%s\nAllow this traffic, and run this again", &text)
	}
	j.progress("solovip can start, but this traffic does not arrive:\n%s", &text)
	return nil
}

// findBlockages runs the tests in parallel, because each one that fails takes seconds.
func (j joiner) findBlockages(ctx context.Context) []blockage {
	tests := []func(context.Context) []blockage{j.testIncoming, j.testAdverts, j.testWitnessMesh, j.testLease}
	for _, n := range j.cfg.Cluster.Nodes {
		if n.Name != j.self.Name {
			tests = append(tests, func(ctx context.Context) []blockage { return j.testPeer(ctx, n) })
		}
	}
	found := make([][]blockage, len(tests))
	var running sync.WaitGroup
	for i, test := range tests {
		running.Go(func() { found[i] = test(ctx) })
	}
	running.Wait()
	return slices.Concat(found...)
}

// adviceFor returns firewall advice for all traffic that a host has to let in, and not only for what was found blocked, because some of it
// cannot be tested.
func (j joiner) adviceFor(ctx context.Context, host config.Member) string {
	port := j.cfg.Cluster.MeshPort
	if !slices.ContainsFunc(j.cfg.Cluster.Nodes, func(n config.Member) bool { return n.Name == host.Name }) {
		return firewall.Advice(host.Name, firewall.ToWitness(port, j.cfg.Witness != nil), firewall.Usual()) + "If that port is open, " +
			"check `systemctl status solovip-witness` on the witness.\n"
	}
	flows := firewall.ToBalancer(port)
	if slices.ContainsFunc(j.cfg.Instances, func(in config.Instance) bool { return in.AuthAH }) {
		flows = append(flows, firewall.Flow{Protocol: firewall.AH})
	}
	if host.Name == j.self.Name {
		return firewall.Advice("this host", flows, firewall.Running(ctx, interfaceOf(host.Addr)))
	}
	return firewall.Advice(host.Name, flows, firewall.Usual())
}

func (j joiner) meshAddr(m config.Member) netip.AddrPort {
	return netip.AddrPortFrom(m.Addr, j.cfg.Cluster.MeshPort)
}

// probeMesh returns an error unless a member's mesh port accepts a connection. It connects from this node's address in the cluster, as the
// daemon will. The kernel might choose a VIP instead, which a firewall that admits only members would drop.
func (j joiner) probeMesh(ctx context.Context, m config.Member) error {
	dialer := &net.Dialer{Timeout: probeTimeout}
	if isLocal(j.self.Addr) {
		dialer.LocalAddr = &net.TCPAddr{IP: j.self.Addr.AsSlice()}
	}
	return probeWith(ctx, dialer, j.meshAddr(m).String())
}

func (j joiner) meshBlockage(to config.Member, protocol firewall.Protocol) blockage {
	return blockage{to: to, text: firewall.Flow{Protocol: protocol, Port: j.cfg.Cluster.MeshPort}.String(), fatal: true}
}

// testIncoming tests this host's firewall, by asking the host that has issued the token to send TCP and UDP to the mesh port here.
func (j joiner) testIncoming(ctx context.Context) (found []blockage) {
	if j.opt.Ticket != nil || j.founds {
		return nil // a bucket cannot send test traffic, and the first node of a pair has nobody to ask
	}
	id := enrol.Identity{CA: j.got.CA, Cert: j.got.Cert, Key: j.got.Key}
	tcp, udp, err := enrol.Client{VIPs: hostcheck.VIPsOf(j.cfg)}.CallBack(ctx, j.opt.Token.Server, id, j.meshAddr(j.self))
	if j.runs && errors.Is(err, syscall.EADDRINUSE) {
		return nil // the daemon that is running here occupies the port, so it cannot be tested
	}
	if err != nil {
		j.progress("The firewall of this host was not tested: %v", err)
		return nil
	}
	if !tcp {
		found = append(found, j.meshBlockage(j.self, firewall.TCP))
	}
	if !udp {
		found = append(found, j.meshBlockage(j.self, firewall.UDP))
	}
	return found
}

// testAdverts checks that adverts arrive if another host holds a VIP. Missing adverts only cause a warning. Without adverts keepalived has
// a split brain, and going on with the join is what ends that.
func (j joiner) testAdverts(ctx context.Context) []blockage {
	if !heldElsewhere(ctx, j.cfg) || slices.Max(advertisedPriorities(ctx, j.cfg.Instances)) > 0 {
		return nil
	}
	text := firewall.Flow{Protocol: firewall.VRRP}.String() + ". Without VRRP adverts, the cluster's status will be DEGRADED"
	return []blockage{{to: j.self, text: text}}
}

func (j joiner) testWitnessMesh(ctx context.Context) (found []blockage) {
	for _, w := range j.cfg.Cluster.Witnesses {
		if j.probeMesh(ctx, w) != nil {
			b := j.meshBlockage(w, firewall.TCP)
			b.fatal = w.Addr == j.opt.Token.Server.Addr() // only the witness that has issued the token is needed; another one may be off
			found = append(found, b)
		}
	}
	return found
}

// testLease checks that at least one endpoint of the witness accepts a connection. Otherwise this node could not hold anything.
func (j joiner) testLease(ctx context.Context) (found []blockage) {
	if j.cfg.Witness == nil {
		return nil
	}
	witness := config.Member{Name: "the witness's host"}
	if len(j.cfg.Cluster.Witnesses) > 0 {
		witness = j.cfg.Cluster.Witnesses[0]
	}
	dialer := memberDialer(j.self.Addr, hostcheck.VIPsOf(j.cfg))
	dialer.Timeout = probeTimeout
	for _, endpoint := range j.cfg.Witness.Endpoints {
		u, err := url.Parse(endpoint)
		if err != nil {
			return []blockage{{to: witness, text: err.Error(), fatal: true}}
		}
		if probeWith(ctx, dialer, u.Host) == nil {
			return nil
		}
		found = append(found, blockage{to: witness, text: "TCP " + u.Port() + " at " + u.Hostname(), fatal: true})
	}
	return found
}

// testPeer tests the mesh port of another node. A node that has not joined yet refuses the connection, which also shows that the traffic
// gets through.
func (j joiner) testPeer(ctx context.Context, peer config.Member) []blockage {
	err := j.probeMesh(ctx, peer)
	if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	}
	b := j.meshBlockage(peer, firewall.TCP)
	// The node may simply be off, which is no reason to stop. A guest may even have come to replace that node.
	if j.got.Guest || !answersOnLink(ctx, interfaceOf(j.self.Addr), peer.Addr) {
		b.text += " (perhaps only because that host is powered off or does not have the address " + peer.Addr.String() + ")"
		b.fatal = false
	}
	return []blockage{b}
}

// answersOnLink reports whether a host answers ARP or neighbour discovery for the address. A running host does so even if its firewall
// drops everything else.
func answersOnLink(ctx context.Context, iface string, addr netip.Addr) bool {
	stations, _ := hostcheck.WhoHas(ctx, iface, addr) // after an error, the host is not known to be running
	return len(stations) > 0
}
