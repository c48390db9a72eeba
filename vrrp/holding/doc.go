// Package holding works out how to change the addresses of a claim on this host. The wanted addresses, those added
// before and those in the kernel are plain values, and Compare returns the steps between them. So after a reload,
// or after somebody else has changed something, only the differences are touched.
//
// The host's own addresses are never added or removed. OfHost tells them from addresses that the previous run, or
// another program, has left.
//
// The package changes nothing itself; vrrp/vip talks to the kernel. Start at Compare.
package holding
