// Package eventlog keeps a member's copy of the cluster's event history. The copy has the member's own entries, and those that it has
// fetched from the other members. It is stored here:
//
//	STATE-DIR/events/cluster.jsonl   one timeline.Entry in each line; at most five files of 1 MiB
//
// Each start of a daemon is a "run", and numbers its entries consecutively. The members copy entries with three kinds of message, which the
// memberlist library carries, and which earlier releases ignore:
//
//   - A digest lists the number of the last entry that the sender has of each run. It is part of memberlist's regular exchange of state,
//     and is also sent whenever there are new entries.
//   - A fetch is sent by a member that learns from a digest that it lacks entries.
//   - A piece answers a fetch, and contains a limited number of entries.
//
// All of this runs outside the daemon's loop and uses TCP, so it delays neither reports nor votes.
//
// Start reading at [Log.Note], [Log.RunMesh] and [Read].
package eventlog
