// Package history stores what a node has seen happen in its cluster, and reads it back together with the node's
// fencings. It works without a daemon.
//
//	STATE-DIR/events/events.jsonl      one status.Event in each line, the newest file
//	STATE-DIR/events/events.jsonl.1    before that; five files of 1 MiB at most
//
// Fencings are only in their ledger (package fencing/ledger). Package node decides what an event is.
//
// Start reading at [Read] and at [Store.Add].
package history
