// Package preset handles the VIPs and the health check that an operator gives to `solovip init`, which together are called the preset. It
// turns them into configuration blocks for each node that joins the cluster.
//
// The values come from another host, so each node validates them before it writes any into a file. Start reading at [Preset].
package preset
