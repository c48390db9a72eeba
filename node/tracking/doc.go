// Package tracking turns the results of tracked scripts, processes, files and interfaces into the priority and the fault of a VRRP
// instance. The arithmetic is keepalived's.
//
// A mistake here cannot cause a split brain, because a priority only says who should hold a VIP, and gives no permission to hold it.
//
// Each of those tracked things is a "tracker". A tracker is up, is down, or has no result yet, and one without a result is neither healthy
// nor failed. That is its state after a start, and again after a reload has dropped it or its interface was deleted. A tracked interface is
// the exception: the kernel reports all interfaces that exist, so one without a result is missing, and counts as down.
//
// A [Rule] says what the value of one tracker means to one instance. [Values] adds up the rules of an instance. [Checks] remembers how the
// scripts and processes have done over time.
package tracking
