// Package permission answers one question: until when may this node hold a claim, and on what grounds?
//
// In mode lease the witness grants a lease; while the witness is silent, promises of all other nodes take its
// place. In mode quorum a majority of the members has to promise, of which one may be a Bucket. The other modes need no permission, and a
// Keeper says so.
//
// Start at Claim, which has the rules between the sources of permission. Each source is a grant.Source: lease.go, votes.go,
// bucket.go with seat.go, and word.go.
//
// Each node has one Keeper. It is told what the members and the witness say, and emits the requests, answers and writes to disk
// that follow. Its parts keep the members (members.go), the tokens (tokens.go), how long promises bind (binding.go), and the promise
// of a node that has stopped (leave.go; in a pair also parting.go and returning.go). A mesh witness, which only votes, runs a Keeper too: see Keeper.Vote.
//
// The package is pure: it opens nothing, starts nothing, reads no clock and logs nothing. It does not look at
// addresses, adverts or the priorities of holders: package arbiter decides whether this node wants a claim.
package permission
