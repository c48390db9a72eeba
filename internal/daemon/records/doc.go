// Package records writes a node's state directory beside the daemon's loop: its tokens and promises, the ledger of fencings, and the
// history of holders. A disk that hangs never keeps the node from releasing a claim.
package records
