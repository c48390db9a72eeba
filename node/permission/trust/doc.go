// Package trust decides when a node may accept a different etcd cluster as its witness, for example after the witness was reinstalled.
//
// The witness is the etcd cluster that gives nodes their leases, and a lease is the permission to hold a group of VIPs. Leases from two
// different etcd clusters do not exclude each other. If n1 still renewed at the old cluster while n2 got a lease from the new one, both
// would have the VIPs. So when a different cluster, the "candidate", answers at the witness's address, a node treats that as no answer, and
// switches only after these steps (rule S9 in docs/internals/safety.md):
//
//  1. It waits until every other node reports that it sees the candidate too ([AwaitPeers]).
//  2. It lists all other nodes as "unmoved", which means that they may still hold a lease at the old cluster ([ListUnmoved]).
//  3. It waits until that list is on disk, so that a restart cannot forget it ([AwaitDisk]).
//  4. It accepts the candidate as its witness ([Switch]).
//
// A node stops being unmoved once it has a record at the new cluster. While any node is unmoved, this one takes nothing by a lease. If
// the other nodes are powered off, an operator can confirm that instead, which package permission handles.
//
// witness.Lease notices the candidate. It also handles a witness that is still the same cluster, but was wiped or restored.
//
// The package is pure. Start reading at [Next].
package trust
