// Package permission answers one question: until when may this node hold a claim, and on what grounds?
//
// A claim is a resource group: VIPs and services that move together.
//
// In mode lease the witness grants a lease; while the witness is silent, promises of all other nodes take its
// place. In mode quorum a majority of the members has to promise, of which one may be a Bucket. The other modes need no permission, and a
// Keeper says so.
//
// Start at Claim, which has the rules between the sources of permission. Each source is a grant.Source: lease.go, votes.go,
// bucket.go with bucketpermit.go, and word.go.
//
// Each node has one Keeper. It is told what the members and the witness say, and emits the requests, answers and writes to disk
// that follow. A mesh witness, which only votes, runs a Keeper too: see Keeper.Vote. Four packages below this one decide for it, and
// know nothing of it or of each other:
//
//   - membership: who belongs to the cluster (connected in roll.go, members.go and record.go);
//   - tokens: the fencing tokens (tokens.go);
//   - trust: which etcd cluster is the witness (trust.go);
//   - stopvote: the votes that are left at a clean shutdown (leave.go and parting.go).
//
// The package is pure: it opens nothing, starts nothing, reads no clock and logs nothing. It does not look at
// addresses, adverts or the priorities of holders: package arbiter decides whether this node wants a claim.
package permission
