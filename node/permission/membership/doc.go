// Package membership lets the members of a cluster agree on who belongs to it. Suppose that n1 believes the members to be n1, n2 and n3,
// while n4 believes them to be n3, n4 and n5. Each could find a majority without the other, and both would hold the same claim (a group
// of VIPs and services). So the list is agreed on and stored, and each version of it has a number, its epoch.
//
// A lease or a vote excludes only nodes that use the same list of members. That leads to two rules, named as in docs/internals/safety.md:
//
//   - S17: a member stores a list before it uses it, and votes only for members that use the same one. After the first start
//     the configuration file is only a request for a change.
//   - S18: the list changes by one member at a time. The next change waits until the last one is in force, which means that no
//     permission under the previous list is left.
//
// In mode lease the witness keeps the list (witness.go). In mode quorum a majority chooses it by Paxos (acceptor.go, proposer.go).
//
// A list goes through these stages:
//
//  1. Drafted: it has been agreed on, and is being written to disk.
//  2. In use: it is stored, and this member votes and asks for votes by it.
//  3. In force: all permissions under the previous list have expired, so the next change may begin.
//
// The very first list comes from the configuration file, and has no predecessor to wait for. But in mode quorum a member is "founding",
// and holds nothing, until all members have confirmed that list.
//
// The package is pure, and answers with codes. permission.Roll sends its messages and words its codes. Start reading at [Agreement].
package membership
