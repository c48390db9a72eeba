// Package guardian keeps the worker processes of a node running. It starts them, receives their heartbeats, and at
// once replaces a worker that dies or hangs.
//
// The package is small on purpose, because only the service manager watches the guardian. It reads no
// configuration, opens no network socket, and knows nothing about addresses or claims. The next worker cleans up
// what a dead one left behind. It is started only after the guardian has reaped the dead worker, so the two never
// run at the same time. What cannot wait for that belongs in Worker.Stuck. When the guardian dies, its workers stop in order.
//
// Start reading at Run. Link is the worker's side.
package guardian
