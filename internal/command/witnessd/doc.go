// Package witnessd is the daemon of a witness. It votes and relays in the mesh of each cluster, and runs one etcd for all of them.
//
// Start reading at [Run].
package witnessd
