// Package cluster is the harness for stories on real daemons. Every new story uses it.
//
// [New] makes the usual site: the nodes n1 and n2, the witness w1 and a client, each in a network namespace, on one switch.
//
//	c := cluster.New(t, cluster.Config{Mode: arbiter.ModeLease})
//	c.Start()
//	c.N1.PowerOff()
//	c.AwaitHolder(c.N2)
//
// For another shape, or for keepalived, make a [Network] and add each [Host] with a configuration of its own.
//
// A story need not ask for any of this:
//   - It is a heavy test, and waits for its share of the CPU: see package load.
//   - It is skipped, with the reason, where it may not make namespaces. It needs root and iproute2.
//   - In a [Cluster] it fails if two hosts ever answer for the VIP.
//   - If it fails, it prints the end of each host's log.
//   - Its processes, namespaces and files end with it, and it can run beside other stories with the same addresses.
//
// A story waits with [Network.Await], and shows with [Network.Never] that something stays as it is. The package's TestMain
// calls [Main].
//
// The hosts share the file system, and have no systemd. A story that bounds a time first takes load.Exclusive.
// No program imports the package. Start reading at TestServiceFollowsTheVIP in lab/stories.
package cluster
