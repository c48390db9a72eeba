package executor

import "github.com/solovip/solovip/node"

// Urgent reports whether an event may renew a permission. The daemon handles such an event ahead of all others that are queued. On a busy
// node, a permission could otherwise expire while its renewal is waiting in the queue. Changing the order is safe, because the node has to
// cope with messages that overtake each other anyway.
func Urgent(ev node.Event) bool {
	switch ev := ev.(type) {
	case node.WitnessDone, node.BucketDone:
		return true
	case node.PeerAnswered:
		return ev.Answer.Yes && ev.Answer.Bind > 0 // only a vote has a Bind
	default:
		return false
	}
}
