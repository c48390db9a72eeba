// Package peercall lets a member call a node through the mesh, for an operator: to read what only that node knows, or to
// pass a handover or a reload on to it.
//
// Calls run beside the daemon's loop, and no permission depends on one. Start at [Client] and [Server]. ticket.go says why an order
// acts at most once, and never late.
package peercall
