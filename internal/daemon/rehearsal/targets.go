package rehearsal

import (
	"net/netip"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp/vip"
)

// broadcastsAfterMiss is how many questions go to all stations after one without an answer. The target may have another MAC address
// now, or drop questions that are sent to it alone.
const broadcastsAfterMiss = 60

// target is a third party with its last answers.
type target struct {
	question
	identity netip.Addr
	state    node.TargetState
	streak   int       // of answers; negative: of silences
	worked   time.Time // as node.Target.Answered

	mac        vip.MAC // zero: it has never answered
	broadcasts int     // that are still to come
}

// addressee returns where the next question goes; zero: to all stations.
func (t *target) addressee() vip.MAC {
	if t.broadcasts > 0 {
		return vip.MAC{}
	}
	return t.mac
}

// count notes the result of a question. The zero MAC is no answer.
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

// judge sets the state. So many results in a row are needed for a steady one.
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

// confirmed reports whether the state is steady, and so many of the last results agree with it.
func (t *target) confirmed(times int) bool {
	return (t.state == node.TargetAnswers && t.streak >= times) || (t.state == node.TargetSilent && t.streak <= -times)
}
