// Package listeners tells whether a service on this host can be reached only through the loopback interface.
//
// A health page that listens only on 127.0.0.1 passes a node's own check, but can never answer at the VIP. `solovip join` and the
// status use this to tell such a page from a service that is blocked by a firewall.
package listeners
