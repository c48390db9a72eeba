// Package rollout carries out `solovip reload --all`. It reloads the nodes of a cluster one at a time, each from its own files. It starts
// only if the preview on every node is good, and stops as soon as a reload causes a new problem on a node. It keeps no state between runs.
//
// Start reading at [Run].
package rollout
