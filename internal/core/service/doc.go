// Package service decides when a claim's guarded services are started and stopped. A claim is a group of VIPs and services that move
// together, and a guarded service is one that solovip controls through a driver, such as a systemd unit. This is the only place that
// decides on a start, a stop or a rejoin, so no two of them work against each other.
//
// A [Machine] stands for services that start and stop together. It takes what their driver has seen ([Machine.Observe]), compares that
// with a [Goal], and returns at most one [Step]. A [Group] has the two machines of a claim, and the rules between them.
//
//	Stopped > Starting > (Prepared > Starting >) Running <> Unknown
//	   ^         v                                  v          v
//	   |       Failed  <----------------------------+          |
//	   |         v                                             |
//	   +----- Stopping <> Unstopped        (from each state) <-+
//
// The package knows no claim, no permission and no kind of service. Package node turns the first two into the goal, and package
// fencing/guard has the drivers. Start reading at Machine, then observe.go and reconcile.go.
package service
