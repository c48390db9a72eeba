// Package service decides when a claim's guarded services are started and stopped. A claim is a group of VIPs and services that move
// together, and a guarded service is one that solovip controls through a driver, such as a systemd unit. This is the only place that
// decides on a start, a stop or a rejoin (which turns a database's former primary into a replica), so no two of them work against each
// other.
//
// A [Machine] stands for services that start and stop together. It takes what their driver has seen ([Machine.Observe]), compares that with
// a [Goal], and returns at most one [Step]. A [Group] has the two machines of a claim, one for the services that run only on the holder and
// one for those that run on every node, and the rules between them.
//
// The usual cycle of a Machine is Stopped, Starting, Running, Stopping, and Stopped again. The other states are detours:
//
//   - Prepared: only the services that have to start before the VIP is added are running. A second start brings up the rest.
//   - Unknown: the services were running, and the driver can no longer tell. The state returns to Running when it can.
//   - Failed: a start has failed, or a service has ended. All services are stopped next, and then started again.
//   - Unstopped: a stop could not be verified. The services are killed again and again until one is.
//
// The package knows nothing about claims, about the permission to hold them, or about kinds of service. Package node derives the goal from
// the claim and its permission, and package fencing/guard has the drivers. Start reading at Machine, then observe.go and reconcile.go.
package service
