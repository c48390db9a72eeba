// Package readiness ranks the nodes by how well each would serve a claim. A claim is a resource group: VIPs and services that move
// together.
//
// Each node reports its problems to the others as [Finding] values, and [Table] gives each kind of finding a [Level]. [Judge] turns a
// report into a [Node], and [Rank] orders the nodes by level and then by VRRP priority. The ranking depends only on reports, so all
// members that reach each other compute the same one. Voluntary moves and the status are both based on it.
//
// For example, n1 has priority 150 but its health URL fails, and n2 has priority 100 and no finding. n2 ranks first, so n1 hands the
// claim over, and does not ask for it back while the URL fails. If the same URL fails on n2 too, a move would not help, and the claim
// stays.
//
// The ranking gives no permission to hold. A wrong finding can cause a needless move, but never two holders. An impaired node still
// takes a claim that no better node takes.
//
// To add a kind of problem, add a code and a row in table.go, and post a node.Findings event from the part of the daemon that detects
// it.
//
// The package does no I/O and reads no clock. Start reading at [Table].
package readiness
