// Package loader reads a node's configuration beside the daemon's loop: at the start, for a reload, and before a live upgrade. It decides
// whether the running node can use what was read.
package loader
