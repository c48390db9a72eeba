// Package traffic finds out whether data flows to the clients of an address of this host. It reads the kernel's counters of TCP
// connections by sock_diag(7), and changes nothing. It does not see UDP, or traffic that the host only forwards.
//
// Start reading at [Meter.Sample].
package traffic
