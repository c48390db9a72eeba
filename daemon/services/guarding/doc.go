// Package guarding starts, watches and stops the guarded services of claims, in the background, so that the daemon's loop never waits for a
// service. The node decides when that happens, and package fencing/guard controls each service. On a backup, [Tests] finds out whether the
// stopped services would start.
//
// A "guard" is a block of the configuration that describes one service. Most services run only on the holder of their claim. Those that the
// code marks as "always" run on every node. A service "with roles", such as a database, runs on every node too, and is promoted to primary
// on the holder.
//
// A claim is a resource group: VIPs and services that move together. Start reading at [Guards].
package guarding
