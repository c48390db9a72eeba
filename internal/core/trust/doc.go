// Package trust decides when a node may accept a different etcd cluster as its witness, for example after the witness was reinstalled.
//
// Its rule is S9 of docs/internals/safety.md. Leases at two etcd clusters do not exclude each other. So a candidate, which is another
// cluster that answers at the witness's endpoints, counts as no answer until every other node sees it, too. After the switch a node
// takes no lease while another one may still hold at the former witness.
//
//	Keep --a candidate answers--> AwaitPeers --all nodes see it--> ListUnmoved --> AwaitDisk --stored--> Switch
//	 ^                                |                                                                    |
//	 +--an operator confirms that ----+                                                                    |
//	 |  the others are off                                                                                 |
//	 +-----------------------------------------------------------------------------------------------------+
//
// witness.Lease notices the candidate, and a witness that was wiped or restored. The unmoved nodes are stored with the list of members.
//
// The package is pure. Start reading at [Next].
package trust
