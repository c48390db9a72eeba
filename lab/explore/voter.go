package explore

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor/restart"
	voting "github.com/solovip/solovip/daemon/executor/voter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// voter is the mesh witness. It promises, and holds nothing.
type voter struct {
	world  *World
	keeper *voting.Voter // nil: it is off
	next   time.Time     // when it reports again
	began  time.Time
	disk   restart.Disk
}

// reportEvery is how often the voter reports.
const reportEvery = 200 * time.Millisecond

func newVoter(w *World) *voter {
	v := &voter{world: w}
	v.start()
	return v
}

func (v *voter) start() {
	w := v.world
	kept := v.disk.Restored(v.disk.Start(uint64(w.now.UnixNano())))
	var err error
	if v.keeper, err = voting.New(permission.Settings{Name: memberName(w1), Members: w.members(), Timing: timing()}, kept, v); err != nil {
		panic("explore: " + err.Error())
	}
	v.began, v.next = w.now, w.now
	v.keeper.Start(v.now())
}

func (v *voter) now() time.Time { return v.world.now }

func (v *voter) due() time.Time {
	if v.keeper == nil {
		return never
	}
	return v.next
}

// tick sends a report.
func (v *voter) tick() {
	v.next = v.next.Add(reportEvery)
	v.disk.Pass(v.world.now.Sub(v.began))
	v.publish(v.keeper.Report(v.now()))
	v.keeper.Finish(v.now())
}

func (v *voter) publish(r arbiter.Report) {
	for to := range nodes {
		v.tell(to, r)
	}
}

func (v *voter) tell(to int, what any) { v.world.send(message{from: w1, to: to, what: what}, latency) }

func (v *voter) poll() {}

func (v *voter) turns() []turn {
	if v.keeper == nil {
		return []turn{{kind: start, a: w1}}
	}
	return []turn{{kind: crash, a: w1}, {kind: stop, a: w1}}
}

func (v *voter) take(t turn) {
	if t.kind == stop {
		notice := v.keeper.Report(v.now())
		notice.Leaving = true
		v.publish(notice)
	}
	if v.keeper = nil; t.kind == start {
		v.start()
	}
}

func (v *voter) receive(m message) {
	if v.keeper == nil {
		return
	}
	switch what := m.what.(type) {
	case arbiter.Report:
		v.keeper.Heard(v.now(), what, arbiter.Path{})
	case node.PeerAsked:
		v.keeper.Vote(v.now(), what.Request)
	case node.PeerAnswered:
		v.keeper.Answered(v.now(), what.Answer)
	}
	v.keeper.Finish(v.now())
}

func (v *voter) Ask(r arbiter.Request) { v.tell(memberNumber(r.To), node.PeerAsked{Request: r}) }
func (v *voter) Tell(permission.Tell)  {}

func (v *voter) Answer(a arbiter.Answer) {
	v.world.refuses(a)
	v.tell(memberNumber(a.To), node.PeerAnswered{Answer: a})
}

func (v *voter) owes(*host) bool { return false }

func (v *voter) Keep(changes ...node.Action) error {
	for _, a := range changes {
		v.disk.Keep(a)
	}
	return nil
}
