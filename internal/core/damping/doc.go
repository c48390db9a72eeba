// Package damping decides whether a claim moves now. Package readiness says which node is better, and a [Record] remembers what
// recent moves have shown. Each move cuts the clients' connections, so it needs a reason to expect that it helps.
//
// A Record answers four questions:
//   - [Record.Preempt]: may this node ask a holder of lower priority for the claim?
//   - [Record.Relieve]: does this holder hand the claim to a better node?
//   - [Record.StaysOut]: until when does this node leave the claim alone after a failure?
//   - [Record.StartLimit]: for how long may its guarded services be up, but unhealthy?
//
// docs/reference/ranking.md has all rules in one table. No answer gives or ends a permission.
//
// The package is pure. Start reading at Preempt.
package damping
