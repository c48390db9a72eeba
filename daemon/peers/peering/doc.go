// Package peering connects a node to the rest of its cluster. It opens the mesh and the client for the witness or the bucket, sends the
// node's requests through them, and posts what arrives to the daemon's loop as events. When the cluster's members change, it also updates
// the cluster block in the configuration file.
//
// The "mesh" is the encrypted network between the members. Ties between the nodes are broken by the "witness", which is an etcd on a third
// host, or by the "bucket", which is in an S3-compatible object store.
//
// The package makes no decisions about permissions. Start reading at [Cluster].
package peering
