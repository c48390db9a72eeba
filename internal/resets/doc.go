// Package resets tells the clients of a claim, at an orderly release, that their TCP connections have ended: reset_connections.
//
// The kernel sends the resets, before the gate is shut, so none leaves after the gate's deadline. Connections that this host only
// forwards, by IPVS or NAT, have no socket here and are left alone.
//
// Start reading at [Resets.Part].
package resets
