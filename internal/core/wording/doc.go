// Package wording has the sentences of a node: for its log, its status, the ledger, and the answers to operators and peers.
//
// Package node decides, and names each reason by a [Phrase]: a code with its subjects. A phrase becomes text where it goes into a
// released field. Older members read those fields, so they stay filled. The explanation of a claim takes several sentences, and is
// made from one plain value, a [Claim].
//
// Nothing here decides who holds a VIP, and nothing here has state. So any sentence may be reworded, as long as it keeps its code
// and its subjects. Package diagnose words the problems, and package readiness the findings.
package wording
