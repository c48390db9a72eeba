// Package peering connects a node to the other members of its cluster: the mesh, the witness or bucket, and the cluster block that follows the
// list of members.
package peering
