package sim

import (
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor/restart"
	voting "github.com/solovip/solovip/daemon/executor/voter"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/permission"
)

// voter is the mesh witness, as package daemon/witnessd runs it. It promises, votes on the list of members, and holds
// nothing.
type voter struct {
	world  *World
	up     bool
	starts int
	clock  clock
	keeper *voting.Voter
	mesh   membership
	file   file
	disk   restart.Disk
	began  time.Time // when the present run began

	reports map[string]lastReport // by member, for its status

	writesUntil time.Duration // its loop waits for the disk until then
	unread      []func()      // what has arrived meanwhile
}

type lastReport struct {
	arbiter.Report
	at time.Duration
}

func newVoter(w *World) *voter {
	return &voter{world: w, clock: clock{first: time.Hour, ppm: w.rate()}, reports: map[string]lastReport{}}
}

func (v *voter) start() {
	if v.up {
		return
	}
	w := v.world
	v.starts++
	w.note("%s: the mesh witness starts", witnessName)
	kept := v.disk.Restored(v.disk.Start(uint64(wallStart + w.Now))) //nolint:gosec // it is positive
	var err error
	if v.keeper, err = voting.New(permission.Settings{Name: witnessName, Members: v.file.members, Timing: v.file.Timing}, kept, v); err != nil {
		panic("sim: " + err.Error())
	}
	v.up, v.began = true, v.now()
	v.mesh = newMembership(w, len(w.Hosts), nil, kept.Enrolled.Members, v.file.members)
	v.keeper.Start(v.now())
	v.tick(v.starts)
	w.look()
}

func (v *voter) now() time.Time { return v.clock.boot(v.world.Now) }

// tick sends a report and does what is due.
func (v *voter) tick(start int) {
	if !v.up || v.starts != start {
		return
	}
	v.disk.Pass(v.now().Sub(v.began))
	v.mesh.publish(v.keeper.Report(v.now()))
	v.settle()
	v.world.After(relayEvery, func() { v.tick(start) })
}

// settle completes the handling of an event.
func (v *voter) settle() {
	if len(v.unread) > 0 {
		return // it follows the last of them
	}
	if next := v.keeper.Finish(v.now()); next != nil {
		v.mesh.goBy(*next)
		v.world.look()
	}
}

func (v *voter) restart() {
	if v.up {
		v.stop()
		v.start()
	}
}

func (v *voter) stop() {
	v.world.note("%s: the mesh witness ends", witnessName)
	v.up = false
	v.unread = nil
	v.world.look()
}

// forget makes the mesh witness lose its disk.
func (v *voter) forget() {
	v.world.note("%s: the mesh witness has lost its disk", witnessName)
	v.disk = restart.Disk{}
	v.world.Check.Forgot()
}

func (v *voter) runs() bool { return v.up }

func (v *voter) receive(_ traffic, fn func()) {
	switch {
	case !v.up:
	case v.world.Now >= v.writesUntil && len(v.unread) == 0:
		fn()
	default:
		v.unread = append(v.unread, fn)
		if len(v.unread) == 1 {
			v.afterWrite(v.readAll)
		}
	}
}

func (v *voter) readAll() {
	for _, read := range v.unread {
		read()
	}
	v.unread = nil
	v.settle()
}

// afterWrite calls fn when the writes that have begun are on the disk, unless this run ends before.
func (v *voter) afterWrite(fn func()) {
	if v.world.Now >= v.writesUntil {
		fn()
		return
	}
	start := v.starts
	v.world.After(v.writesUntil-v.world.Now, func() {
		if v.up && v.starts == start {
			fn()
		}
	})
}

func (v *voter) talks() *membership { return &v.mesh }

func (v *voter) notices(string, bool) {}

func (v *voter) heard(r arbiter.Report, by arbiter.Path) {
	v.reports[r.Node] = lastReport{r, v.world.Now}
	v.keeper.Heard(v.now(), r, by)
	v.settle()
}

func (v *voter) answered(a arbiter.Answer, _ arbiter.Path) {
	v.keeper.Answered(v.now(), a)
	v.settle()
}

func (v *voter) asks(r arbiter.Request) {
	v.keeper.Vote(v.now(), r)
	v.settle()
}

func (v *voter) Ask(r arbiter.Request)   { v.mesh.ask(r) }
func (v *voter) Answer(a arbiter.Answer) { v.afterWrite(func() { v.mesh.reply(a) }) }

func (v *voter) Tell(t permission.Tell) {
	v.world.note("%s %s: %s (%s)", witnessName, t.Claim, t.Text, t.Why)
}

func (v *voter) Keep(changes ...node.Action) error {
	v.writesUntil = max(v.writesUntil, v.world.Now) + v.world.effort.write
	for _, a := range changes {
		v.disk.Keep(a)
	}
	return nil
}
