package cluster

import (
	"testing"

	"github.com/solovip/solovip/health"
)

const (
	prefix = "10.95.0"

	// VIP is the address of a Cluster's instance VI_1.
	VIP = prefix + ".100"
)

// Cluster is the usual site. Its members have a mesh key, and in mode lease certificates, as after `solovip join`.
type Cluster struct {
	*Network
	N1, N2 *Host // the nodes; N1 is preferred
	W1     *Host // the witness
	Client *Host
}

// New makes the hosts and writes their configurations. It starts no daemon, so that a story can add its scripts first.
// From now on two holders of the VIP fail the test.
func New(tb testing.TB, cfg Config) *Cluster {
	tb.Helper()
	n := NewNetwork(tb, prefix)
	c := &Cluster{Network: n, N1: n.Add("n1", 11), N2: n.Add("n2", 12), W1: n.Add("w1", 13), Client: n.Add("c1", 200)}
	c.configure(cfg)
	n.quiet = cfg.Quiet
	if !cfg.Quiet {
		c.Client.ForbidTwoHolders(tb, VIP)
	}
	return c
}

// Nodes returns N1 and N2.
func (c *Cluster) Nodes() []*Host { return []*Host{c.N1, c.N2} }

// Start starts all members, and waits until N1 holds the VIP and N2 could take over.
func (c *Cluster) Start() {
	c.tb.Helper()
	c.W1.StartWitness()
	c.N1.StartNode()
	c.N2.StartNode()
	c.AwaitHolder(c.N1)
	c.AwaitReady()
}

// AwaitHolder waits until this node has the VIP, and the other one does not.
func (c *Cluster) AwaitHolder(holder *Host) {
	c.tb.Helper()
	other := c.N1
	if holder == c.N1 {
		other = c.N2
	}
	c.Await(holder.Name+" alone has the VIP", func() bool { return holder.Has(VIP) && !other.Has(VIP) })
}

// AwaitReady waits until each node says OK, and that failover is ready.
func (c *Cluster) AwaitReady() {
	c.tb.Helper()
	for _, node := range c.Nodes() {
		ready := Happens(patience, func() bool {
			s, answers := node.Status()
			failsOver := s.Failover != nil && s.Failover.Ready
			return answers && s.Verdict == health.OK && failsOver
		})
		if !ready {
			c.tb.Fatalf("%s is not ready after %v:\n%s", node.Name, patience, node.Solovip("status").Text)
		}
	}
}
