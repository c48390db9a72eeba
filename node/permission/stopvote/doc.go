// Package stopvote tracks the votes that a node leaves behind at a clean shutdown, so that the remaining node can keep its claims
// (groups of VIPs and services) during maintenance. For example, an operator reboots the backup and the witness together. The holder is
// then alone, and without such a vote it would have to drop its VIPs.
//
// A holder without a witness needs the votes of other nodes. One that shuts down cannot renew its vote, so it leaves one that needs no
// renewal. It stores that before it tells anybody. When it is back, it takes nothing until no permission can rest on that vote.
// A run is one start of a daemon, and is identified by a number, its incarnation. A "wait" is the time after which an unrenewed permission
// has certainly expired.
//
// There are two kinds of such votes, lasting and parting. [Shutdown] tracks the steps of leaving either one. The node leaves none if no
// vote would help, or if it cannot store the vote.
//
// # The lasting vote
//
// A node that stops while the witness is unreachable leaves a vote that counts until the witness answers again (rule S12 in
// docs/internals/safety.md). When the node is back, it first waits until every other node knows of its return, and then for three more
// waits, by which time all permissions from the vote have expired. [LastingVote] is the side that counts the vote, and [Debts] the side
// that has left it. [Disk] notices that a wiped or restored disk may have forgotten such a vote.
//
// # The parting vote
//
// At any other clean shutdown, a node of a pair leaves a vote for a limited time, so that the witness may be rebooted too (rule S35). The
// vote counts only once the witness has shut down cleanly as well, and its last report, the "notice", names the run that left the vote. It
// ends when its time is over, or when its node is back.
//
// The returning node takes nothing until that time and one more wait are over. It may stop waiting sooner, at most one wait after the other
// node or the witness has named its new run in a report. That is safe because one run of the witness either puts a vote into force or tells
// the returned node that it has ended, and never does both. docs/internals/parting-vote.pml is a model of this.
//
// [Pair] is the side that counts the vote, and also the witness's side. [OwnVote] is the side that has left it.
//
// The package is pure. Start reading at [Shutdown].
package stopvote
