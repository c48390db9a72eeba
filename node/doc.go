// Package node decides everything for one node of a cluster. It combines the pure state machines: vrrp for
// each instance, permission for the right to hold a claim, arbiter for the verdict, and a phase for each claim.
//
// A claim is a resource group: VIPs and services that move together.
//
// [Node.Step] takes an event and the current time, and returns actions. The order of the actions is the order
// in which they must take effect. Taking a claim: get permission, store the token, arm the gate, add the
// addresses, announce them, start the guarded services. Letting go: shut the gate, remove the addresses, stop
// the guarded services, verify all of that, and only then release the claim.
//
// The package opens nothing, starts nothing, reads no clock and logs nothing. Package daemon/executor passes it
// the events and carries out the actions, in the daemon and under virtual time in lab/sim.
//
// It words nothing either. A reason is a code with its subjects, and node/wording has the sentences.
//
// To read the code, follow an event: node.go dispatches it and then settles every claim that is due.
// evidence.go collects what is known about the claim, claim.go gets the verdict, and the phase that the claim
// is in acts on it: idle.go, taking.go, held.go, leaving.go.
package node
