// Package hostcheck finds out what would keep this host from serving a claim. A claim is a resource group: VIPs and services that move
// together.
//
// [Survey] finds the addresses, routes and rules that are missing while the host holds a claim, or that would be missing if it took the
// claim over. It leaves out anything that puts an instance into FAULT anyway. [Causes] watches for other conditions that would keep a held
// VIP from serving clients, and [Director] checks what forwarding to real servers needs.
//
// The package changes nothing on the host, and does not decide who holds a claim.
package hostcheck
