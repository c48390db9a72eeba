// Package restart decides what a daemon does with the state that its previous run has left behind. A run is one start of the daemon, and a
// claim is a resource group: VIPs and services that move together.
//
// If the previous run died, its claims have to be removed from the host, and can then be released so that another node takes over at once
// (rule S13 in docs/internals/safety.md). If the previous run was replaced in a live upgrade, it has left its claims in place on purpose,
// and the new run adopts them (S14).
//
// A run leaves two kinds of state. [Disk] survives a power failure. The "run state" in run.go lists what may be on this host, and so
// matters only until the next boot.
//
// The package reads and changes nothing itself, so that the simulators can call the same functions as the daemon. Packages member and
// runstate have the files, and package recovery carries the steps out. Start reading at [Decide].
package restart
