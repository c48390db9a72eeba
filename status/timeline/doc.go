// Package timeline merges what the members of a cluster have recorded into one history.
//
// A claim is a resource group: VIPs and services that move together.
//
// Each member writes numbered entries about what it did, what failed on it, and what it saw of the others. The numbers begin anew with each
// run, which is one start of its daemon. The members copy each other's entries, and [Merge] turns them into the same history everywhere.
// What a member says about itself is trusted over what another one has observed, because the observer may just have been cut off.
// Observations are used for a member that writes no entries, because it is dead, or runs an earlier release or keepalived.
//
// The package reads no clock. Each host converts the times of all entries to its own clock: [Skew] corrects for the difference between two
// hosts, and [Replay] for a clock that was set.
//
// Start reading at [Entry], then [Merge]. [Log] has the bookkeeping for copying.
package timeline
