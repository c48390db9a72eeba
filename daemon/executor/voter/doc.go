// Package voter is the part of a witness that votes. The witness's daemon and both simulators run it.
//
// A witness holds no VIP. It votes on which node may hold a claim (a resource group: VIPs and services that move together), and on changes
// to the list of members. A [permission.Keeper] makes those decisions, just as it does on a node. This package only connects that Keeper to
// the witness's disk and to the mesh, through a [Host].
//
// Start reading at [Voter].
package voter
