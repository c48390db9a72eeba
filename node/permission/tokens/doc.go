// Package tokens tracks the fencing tokens of each claim. A claim is a group of VIPs and services that move together, and a token is a
// number that grows with each new holding of it. For example, n1 holds with token 7 when its virtual machine is paused, and n2 takes
// over with token 8. When n1 wakes up, its clock has stood still and its permission looks valid, but the higher token shows that it has
// been replaced.
//
// The rule is that each new holding gets a token above all that its node has heard of, and that the token is on disk before anything takes
// effect (S10 in docs/internals/safety.md). Storage can then refuse a former holder, and of two holders the one with the lower token
// releases.
//
// For each claim, a [Record] keeps the highest token of each of these kinds:
//
//   - Reserved: a node has asked for votes with it, and so may be using it unseen.
//   - Known: it belongs to a holding that this member has heard of, or comes from the disk.
//   - Held: a node was seen to hold with it since this daemon started.
//   - Spent: this node has held with it, and that holding has ended.
//   - Writing and stored: it is on its way to the disk, or has arrived there. A failed write makes it due again.
//
// A new holder may have to wait until the previous one has stopped its services. The time that this takes is reported together with the
// claim's token, so it is kept here too.
//
// The package is pure. Start reading at [Record].
package tokens
