// Package hostnet keeps this host's network as the executor and the configuration want it: addresses, the gate, routes and rules,
// interfaces with a virtual MAC, and the rules for no_accept. It records them in the run state, and repairs what others change.
//
// Only the daemon's loop may use a [Host], unless a method says otherwise.
package hostnet
