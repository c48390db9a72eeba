// Package standing describes the health of one node before and after a reload, to tell whether the new configuration has made it worse.
// The cluster's overall verdict cannot tell that, because the nodes' files differ during a rolling reload, which is itself a problem.
//
// A claim is a resource group: VIPs and services that move together.
//
// For example, the check "script backup" already fails before a reload. Afterwards "guard web" fails too, and "guard api" has no result
// yet. [Troubles.Since] ignores the first, returns the second as failed, and returns the third as pending, so that the caller can wait
// for it.
//
// The package does no I/O and reads no clock. Start reading at [Claim].
package standing
