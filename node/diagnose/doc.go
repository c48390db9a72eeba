// Package diagnose turns facts about a node, its cluster and its host into problems with remedies. It is pure, and it decides by
// codes and values, never by the text of a reason. Package quote fits the text of other members into its sentences.
//
// A claim is a resource group: VIPs and services that move together.
//
// A problem is a row in table.go, which has the sentences, and a rule that adds the row when the facts call for it. Package node fills in a
// [Node], and passes it to [Local] for the node's own problems, to [Observed] for those between it and other members, and to [Cluster] for
// the overall verdict. The daemon fills in [Host]. What follows from the members' reports alone is in package status, because a witness
// needs it too.
package diagnose
