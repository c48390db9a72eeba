// Package peering connects a node to the other members of its cluster: the mesh, the witness, and the cluster block that follows the
// list of members.
package peering
