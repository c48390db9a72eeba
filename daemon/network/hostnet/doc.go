// Package hostnet makes the changes to this host's network that the executor and the configuration ask for. That covers the VIPs, the gate
// (the nftables rules that block a VIP when its permission expires), routes and rules, interfaces with a virtual MAC, and the rules for
// no_accept and reset_connections. The package records these things in the run state, so that they can be removed after a crash, and
// restores them if another program changes them.
//
// A claim is a resource group: VIPs and services that move together.
//
// The packages below holding and fencing/gate talk to the kernel; this package connects them to the daemon. Among them, the "placer" adds
// and removes the VIPs, the "routing keeper" maintains routes, rules and static addresses, and another keeper maintains the interfaces with
// a virtual MAC. The "run state" is a file in the run directory: see package runstate.
//
// Start reading at [Host]. Only the daemon's loop may use a Host, unless a method says otherwise.
package hostnet
