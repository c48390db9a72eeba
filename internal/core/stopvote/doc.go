// Package stopvote tracks the votes that a node leaves behind at a clean shutdown, so that the remaining node can keep its claims
// (groups of VIPs and services) during maintenance. For example, an operator reboots the backup and the witness together. The holder is
// then alone, and without such a vote it would have to drop its VIPs.
//
// A holder without a witness needs the votes of other nodes. One that shuts down cannot renew its vote, so it leaves one that needs no
// renewal. It stores that before it tells anybody. When it is back, it takes nothing until no permission can rest on that vote.
// A run is one start of a daemon, and is named by its incarnation. [Shutdown] has the order of the steps:
//
//	Running --+--> StoringLasting --stored--> LeftLasting
//	          +--> StoringParting --stored--> LeftParting
//	          +--no vote helps, or a write fails--> LeftNothing
//
// # The lasting vote
//
// S12 of docs/internals/safety.md: a node that stops while the witness is unreachable leaves a vote that counts until the witness
// answers again. [LastingVote] is the side that counts it, and [Debts] the side that has left it. [Disk] notices that a disk has lost
// its debts.
//
//	owing --every node knows of the return--> quiet --three waits--> free
//
// # The parting vote
//
// S35: a node of a pair leaves a vote for a limited time, so that the witness may be rebooted, too. The vote counts once the witness's
// last report before its own clean shutdown, the notice, names the run that has left it. One run of the witness either puts a vote into
// force or tells the returned node that it has ended, and never does both. docs/internals/parting-vote.pml is a model of this.
// [Pair] is the side that counts the vote, and the witness's. [OwnVote] is the side that has left it.
//
//	Pair:     none --last report--> kept --notice--> in force --its time is over, or its node is back--> none
//	OwnVote:  out --the other node or the witness names the new run--> ending --at most one wait--> none
//	           +--its time is over, and one wait more----------------------------------------------> none
//
// The package is pure. Start reading at [Shutdown].
package stopvote
