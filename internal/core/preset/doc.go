// Package preset has the VIPs and the check that `solovip init` is given, and turns them into the blocks of a node that joins.
//
// The values come from another host, so each node validates them before it writes any into a file. Start reading at Preset.
package preset
