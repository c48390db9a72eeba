package rehearsal

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file turns the answers to the probes of one target into the target's state: answering, silent or unsteady.

// Probes normally go to the target's MAC address. broadcastsAfterMiss is how many are broadcast instead after one has gone unanswered,
// because the target may have a different MAC address now, or may drop unicast probes.
const broadcastsAfterMiss = 60

// target is a host that is probed, together with its recent results.
type target struct {
	question
	identity netip.Addr
	state    node.TargetState
	streak   int       // the number of answers in a row; if negative, of unanswered probes in a row
	worked   time.Time // when the link last worked; reported as node.Target.Answered

	mac        vip.MAC // zero if the target has never answered
	broadcasts int     // how many more probes are to be broadcast
}

// addressee returns the MAC address for the next probe. The zero MAC means that the probe is broadcast.
func (t *target) addressee() vip.MAC {
	if t.broadcasts > 0 {
		return vip.MAC{}
	}
	return t.mac
}

// count adds the result of a probe to the streak. A zero MAC means that there was no answer.
func (t *target) count(now time.Time, answerer vip.MAC) {
	if answerer == (vip.MAC{}) {
		t.streak = min(t.streak, 0) - 1
		t.broadcasts = broadcastsAfterMiss
		return
	}
	t.streak = max(t.streak, 0) + 1
	t.broadcasts = max(t.broadcasts-1, 0)
	t.mac = answerer
	t.worked = now
}

// judge updates the state. The target counts as answering or silent after the needed number of equal results in a row. Until then, a result
// that contradicts the state makes it unsteady.
func (t *target) judge(needed int) {
	switch {
	case t.streak >= needed:
		t.state = node.TargetAnswers
	case t.streak <= -needed:
		t.state = node.TargetSilent
	case !t.confirmed(1):
		t.state = node.TargetUnsteady
	}
}

// confirmed reports whether the target is answering or silent, and the given number of most recent results agree with that.
func (t *target) confirmed(times int) bool {
	return (t.state == node.TargetAnswers && t.streak >= times) || (t.state == node.TargetSilent && t.streak <= -times)
}
