// Package rehearsal regularly tests whether this host could take over, so that a broken backup is noticed before a failover needs it. It
// tests the gate (the nftables rules that block a VIP when its permission expires), the systemd units of the guarded services, and the
// network links that the VIPs are on. The tests change nothing and run in the background, so the daemon's loop never waits for them.
// Package node judges the results.
//
// To test a link, each node probes "targets" on it, which are hosts outside the cluster such as the default router. A target is "answering"
// or "silent" once several probes in a row agree, and "unsteady" otherwise. The nodes compare these states through the reports that they
// send each other.
//
// A claim is a resource group: VIPs and services that move together. Start reading at [Rehearser.Follow], and at linktest.go for the test
// of the links.
package rehearsal
