// Package pacing limits how many claims a node moves at a time. A claim is a resource group: VIPs and services that move together.
//
// One event loop both moves claims and renews the permission for those that the node already holds. Suppose that a node with 1,000
// claims fails. If the backup began all takes at once, it would be too busy to renew, and would lose the first claims while it was still
// taking the last ones. So a claim needs a [Slot] in the [Window] before it moves: 16 claims go first, and the others queue.
//
// Like TCP's congestion window, the window doubles while the loop is on time, and halves when the loop is late. Slow answers from the
// witness or a peer do not shrink it. The window only delays moves, so safety does not depend on it.
//
// The package does no I/O and reads no clock. Start reading at [Window].
package pacing
