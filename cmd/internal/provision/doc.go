// Package provision sets up the hosts of a cluster, and maintains their keys, certificates and cluster blocks. It implements the commands
// init, invite, enrolment, join, leave and renew.
//
// In the usual case, `solovip init` makes a host the witness, creates a certificate authority there, and prints a join token. On each node,
// `solovip join` presents that token to the witness's enrolment service, receives its configuration and keys, and starts solovip in place
// of keepalived. There are two variants without a witness: a pair with a bucket (bucket.go), and a pair in mode veto (nowitness.go).
//
// The code uses these words:
//
//   - A balancer is a node.
//   - A claim is a resource group: VIPs and services that move together. Its holder is the node that has it now.
//   - The mesh is the encrypted connections between the members, which are the nodes and the witness. They share the mesh key.
//   - A node holds a VIP "by permission" if a lease or votes entitle it to, which rules out a split brain. That is so in the modes lease
//     and quorum, but not in the modes veto and vrrp.
//   - A guest is a host that has been invited, but that the members have not admitted yet.
//   - The preset is the VIPs and the health check that were given to `solovip init`.
//   - A site is a host's whole configuration, which on a witness may have several clusters.
//   - A cluster block is "kept" if solovip maintains it, which it does until somebody edits its members by hand.
//
// The package writes the files in a [Dir], runs systemctl, and queries the local daemons. It parses no flags, reads no terminal and chooses
// no exit code. The protocol between the hosts is in package enrol. Start reading at [Host.Init] and [Host.Join].
package provision
