// Package executor passes events to a node and carries out its actions in a safe order. The daemon, lab/sim and lab/explore all run it.
//
// It decides what the node leaves open: how the actions of many claims are batched, which settings a claim runs by during a reload,
// and which claims wait for others. It starts no goroutine and makes no system call. It reaches the host through the interfaces in
// [Config].
//
// Start reading at [Executor.Advance]. order.go has the order of effects, resource.go what a claim holds, reload.go what waits at a reload.
package executor
