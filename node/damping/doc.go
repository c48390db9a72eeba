// Package damping keeps a claim from flapping between nodes. A claim is a resource group: VIPs and services that move together.
//
// Package readiness says which node is better at this instant. But each move cuts the clients' connections, and some faults only show on
// the node that holds the claim. So each node keeps a [Record] of what recent moves have shown, and asks it four questions:
//   - [Record.Preempt]: may this node ask a holder of lower priority for the claim?
//   - [Record.Relieve]: should this holder hand the claim to a better node?
//   - [Record.StaysOut]: until when should this node leave the claim alone after a failure?
//   - [Record.StartLimit]: for how long may its guarded services be running but unhealthy after a start?
//
// For example, n1 has the higher priority, and its health URL fails every few minutes. At the first failure n1 hands the claim to n2,
// and takes it back (a failback) after VRRP's usual wait. After the second failure, n1 has to stay healthy for 30 s longer, after the
// third for 60 s, and so on up to 10 minutes. Without that penalty, clients would lose their connections twice at every failure.
//
// docs/internals/moves.md describes the rules for operators. They only delay moves and never give or end a permission to hold, so a
// mistake here cannot cause a split brain.
//
// The package does no I/O and reads no clock. Start reading at [Record.Preempt].
package damping
