// Package readiness answers one question: which node could serve a claim?
//
// Each node reports what would keep it from serving, as a [Finding]: a code with its subjects. [Table] gives each code a [Level].
// [Judge] makes a [Node] of a report, and [Rank] orders the nodes by level and priority. Only reports go in, so members that reach each
// other agree, the witness too. Every voluntary move and every answer of the status reads that [Ranking].
//
// The ranking gives no permission. A wrong finding costs a move, and cannot give two holders. An impaired node still takes a claim that
// nobody better takes.
//
// A new kind of trouble is a code and a row in table.go. The part of the daemon that sees it posts a node.Findings.
//
// The package is pure. Start reading at [Table].
package readiness
