// Package peercall lets a member make a remote call to a node through the mesh, on behalf of an operator. A call either reads something
// that only that node knows, or is an "order", which forwards a handover or a reload to the node.
//
// A claim is a resource group: VIPs and services that move together.
//
// Calls run outside the daemon's loop, and no permission depends on one. Start reading at [Client] and [Server]. ticket.go explains why an
// order is carried out at most once, and never late.
package peercall
