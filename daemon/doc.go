// Package daemon is the worker process of a node that runs VRRP and holds the claims.
//
// A claim is a resource group: VIPs and services that move together.
//
// It has the loop and the wiring. One goroutine, the loop, owns the node and passes it events through daemon/executor. It
// sends adverts and changes addresses itself, because both are quick and must not wait. Whatever can block (the fsync of a token, a guarded
// service, a notify script, a request to the witness) runs beside the loop, and comes back as an event. The parts that do all this are
// the packages below this one, and none of them knows the daemon.
//
// Start reading at [Run], then start.go and loop.go.
package daemon
