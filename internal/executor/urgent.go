package executor

import "github.com/solovip/solovip/node"

// Urgent reports whether an event may renew a permission. It goes ahead of the events that wait for the loop, as a packet may overtake
// others. Otherwise a permission could expire with its renewal unread.
func Urgent(ev node.Event) bool {
	switch ev := ev.(type) {
	case node.WitnessDone, node.BucketDone:
		return true
	case node.PeerAnswered:
		return ev.Answer.Yes && ev.Answer.Bind > 0
	default:
		return false
	}
}
