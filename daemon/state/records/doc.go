// Package records reads and writes a node's state directory, which holds what has to survive a reboot: the fencing tokens and votes, the
// fencing history (the "ledger"), and the history of which node has held which claim. A "fencing" is an occasion on which a node was forced
// to give up a claim, or was switched off by a peer.
//
// A claim is a resource group: VIPs and services that move together.
//
// All writes run in the background, so a disk that hangs never keeps the node from releasing a claim. Start reading at [Records].
package records
