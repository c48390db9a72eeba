// Package lvsd runs a balancer of package lvs. It is the worker of a node that runs checks and configures IPVS. It
// turns results of checks, the kernel's table, the addresses of this host, the states of instances and the commands of
// operators into events for an lvs.Balancer, and carries out its actions. It decides nothing.
//
// One goroutine owns the balancer and runs the loop. Everything that can block (the kernel, checks, scripts, files,
// the configuration) runs beside it, in order where the order matters, and returns its result as an event.
//
// The package does not manage virtual addresses. From the worker for VRRP it only uses the state that
// everybody can read on its control socket. If this process dies, the kernel continues to balance with the
// last table, and the next worker continues from there.
//
// Start reading at [Run], then in loop.go.
package lvsd
