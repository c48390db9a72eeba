// Package rollout reloads all nodes of a cluster, each from its own files. It begins only if all previews are good, and goes on only while
// no node gets worse. It keeps nothing between two runs.
//
// Start reading at [Run].
package rollout
