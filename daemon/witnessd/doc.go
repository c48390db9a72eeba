// Package witnessd is the daemon that `solovip witness` runs. A witness holds no VIP, and can serve many clusters. For each of them it
// takes part in the mesh, where it votes and relays messages between the nodes. In mode lease it also runs one etcd server, which stores
// the leases of all clusters.
//
// A claim is a resource group: VIPs and services that move together. The members of a cluster are its nodes and its witness, and the mesh
// is the encrypted connections between them. Each member regularly sends the others a "report" of its state, such as which claims it holds.
// A "site" is the witness as a whole, with all its clusters.
//
// Start reading at [Run].
package witnessd
