// Package recovery deals with what the previous run of the daemon has left on this host.
//
// A claim is a resource group: VIPs and services that move together.
//
// A run that has died leaves addresses, routes and guarded services behind. They have to be removed before its claims can be released to
// other nodes. In a live upgrade, a run leaves them in place on purpose, and its successor adopts them. Package restart decides which
// claims are adopted and which are cleaned up, and this package carries that out.
//
// What a run has left is known from two kinds of file in the run directory. The "run state" lists the claims with their addresses and
// routes, and each guarded service has a "run file" that says how to kill it.
//
// Start reading at [Recovery.Begin], which runs before the configuration is read. [Recovery.Adopt] and [Recovery.Sweep] follow once the
// configuration is known. [Recovery.Finish] is the clean-up for when no other run follows.
package recovery
