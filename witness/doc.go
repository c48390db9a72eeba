// Package witness implements the observed lease. It decides what a node may conclude from the records that it
// and other nodes keep in an etcd on a third host, and what it has to write there to hold, renew, take and
// release claims.
//
// The rule: a holder serves for Hold, counted from just before it sent a renewal that it saw succeed. A
// candidate waits for Wait, counted on its own clock from the moment when it saw the holder's record change
// last. Then it takes the claim by compare-and-swap on the versions that it saw. Timing.Check verifies the
// inequality that keeps the two from overlapping. The clocks of two hosts are never compared.
//
// There is one record for each node. Its Beat grows with each renewal, so the cost of renewing does not depend
// on the number of claims. And there is one record for each claim, with its holder and token. A node that takes
// a claim from another one also writes to that node's record. The next renewal of the previous holder compares
// the version of its own record, so it fails, and its answer has all records as they are now.
//
// The timing may follow how long renewals take: see pace.go.
//
// The package opens nothing and reads no clock: package witness/etcd carries a Swap to etcd and brings back an
// Observation. Start reading at Lease.
package witness
