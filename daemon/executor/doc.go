// Package executor stands between a node, which only decides, and the host. It passes events to a [node.Node], and carries out the
// resulting actions in a safe order. The daemon, lab/sim and lab/explore all run it, so the simulators test the daemon's own order.
//
// A claim is a resource group: VIPs and services that move together. It consists of one VRRP instance, or of all instances of a sync
// group. A node may hold a claim only while it has permission, which ends at a deadline unless it is renewed. The gate is a set of
// nftables rules that block the claim's VIPs at that deadline. To "arm" a gate is to let the VIPs' traffic through until a deadline, and to
// "shut" it is to block them at once.
//
// The order of the effects matters because this process can be frozen or killed between any two of them. For example, if a VIP were
// added before its gate was armed, a freeze in between would leave the VIP on this host without a deadline. So a claim is first listed in
// the [Journal], then its gate is armed, and only then are its addresses added.
//
// The executor also decides what the node leaves open: how the actions of many claims are batched, which settings a claim runs by during a
// reload, and which claims have to wait for others to end. It starts no goroutine and makes no system call. It reaches the host only
// through the interfaces in [Config].
//
// Start reading at [Executor.Advance]. order.go has the order of the effects, resource.go adds and removes what a claim has on the host,
// and reload.go decides which claims wait at a reload. S6, S8 and so on are the rules in docs/internals/safety.md.
package executor
