// Package traffic reads the byte counters of the TCP connections at some addresses of this host, by sock_diag(7). Package
// health/healthcheck concludes from them whether data flows to the clients of a VIP. The counters do not show UDP, or traffic
// that the host only forwards.
//
// Start reading at [Read].
package traffic
