// Package wording has the sentences that a node writes: in its log, its status and its fencing history, and in answers to operators and
// peers. Keeping them here lets the code that decides stay free of text.
//
// A claim is a resource group: VIPs and services that move together.
//
// Package node names each reason by a [Phrase], which is a stable code and the values to fill in (its subjects). The phrase is turned into
// text only when it is logged, shown or sent. The longer explanation of why a node holds a resource group, or does not, is made from a
// [Claim].
//
// Nothing here affects who holds a VIP. So any sentence may be reworded, as long as it keeps its code and its subjects. The texts of
// problems are in package diagnose, and those about a node's fitness to serve are in package readiness.
package wording
