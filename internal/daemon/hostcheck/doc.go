// Package hostcheck finds out what this host cannot serve of each claim: the addresses, routes and rules that are missing while it holds
// the claim, and those that would be if it took it.
//
// It changes nothing on the host, and does not decide who holds. It leaves out what puts an instance into FAULT anyway.
//
// Start at Survey. Causes watches for what would keep a VIP that is held from serving, and Director tests what forwarding needs.
package hostcheck
