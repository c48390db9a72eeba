// Package runstate maintains the files in the run directory from which the next run of the daemon learns what this run may have left on the
// host: addresses, routes, interfaces and guarded services. After a crash the next run removes those things, and after a live upgrade it
// adopts them. Package recovery does both.
//
// A claim is a resource group: VIPs and services that move together.
//
// The main file is called the "run state". Start reading at [State].
package runstate
