package sim

import (
	"maps"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/permission"
)

// voter is the mesh witness, as package internal/command/witnessd runs it. It promises, votes on the list of members, and holds
// nothing.
type voter struct {
	world  *World
	up     bool
	starts int
	clock  clock
	keeper *permission.Keeper
	mesh   membership
	file   file
	kept   permission.Restored // on its disk
	bound  permission.Bound    // on its disk
	began  time.Time           // when the present run began
	report arbiter.Report

	stored []func() // results of writes to the disk that the keeper has to hear of
	goBy   *arbiter.Members
}

func newVoter(w *World) *voter {
	return &voter{world: w, clock: clock{first: time.Hour, ppm: w.rate()}}
}

func (v *voter) start() {
	if v.up {
		return
	}
	w := v.world
	v.starts++
	v.kept.Before = v.kept.Incarnation
	v.kept.Incarnation = max(v.kept.Incarnation+1<<32, uint64(wallStart+w.Now))
	w.note("%s: the mesh witness starts", witnessName)
	v.bound.Begin(v.kept.Before == 0)
	v.began = v.now()
	kept := v.kept
	kept.Bind, kept.Lost = v.bound.Next(), v.bound.Lost
	kept.Tokens = maps.Clone(kept.Tokens)
	var err error
	v.keeper, err = permission.New(permission.Settings{
		Name: witnessName, Witness: true, Mode: v.file.members.Mode, Members: v.file.members, Timing: v.file.Timing,
	}, kept, v.do)
	if err != nil {
		panic("sim: " + err.Error())
	}
	v.up, v.stored, v.goBy = true, nil, nil
	v.mesh = newMembership(w, len(w.Hosts), nil, kept.Enrolled.Members, v.file.members)
	v.report = arbiter.Report{Node: witnessName, Incarnation: kept.Incarnation, Mode: v.file.members.Mode, Witness: true}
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
	v.bound.Pass(v.now().Sub(v.began))
	v.keeper.Remember()
	members, digest := v.keeper.Members()
	v.report.Epoch, v.report.Members, v.report.Founding = members.Epoch, digest, v.keeper.Founding()
	v.report.Runs = v.keeper.Runs.List()
	v.mesh.publish(v.report)
	v.settle()
	v.world.After(relayEvery, func() { v.tick(start) })
}

// settle completes the handling of an event.
func (v *voter) settle() {
	v.keeper.Settle(v.now())
	for len(v.stored) > 0 {
		next := v.stored[0]
		v.stored = v.stored[1:]
		next()
	}
	if v.goBy != nil {
		v.mesh.goBy(*v.goBy)
		v.goBy = nil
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
	v.world.look()
}

// forget makes the mesh witness lose its disk.
func (v *voter) forget() {
	v.world.note("%s: the mesh witness has lost its disk", witnessName)
	v.kept, v.bound = permission.Restored{}, permission.Bound{}
	v.world.Check.Forgot()
}

func (v *voter) runs() bool { return v.up }

func (v *voter) receive(_ traffic, fn func()) {
	if v.up {
		fn()
	}
}

func (v *voter) talks() *membership { return &v.mesh }

func (v *voter) notices(string, bool) {}

func (v *voter) heard(r arbiter.Report, by arbiter.Path) {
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

// do carries out an action of the keeper. Writes to the disk take no time.
func (v *voter) do(a permission.Action) {
	switch a := a.(type) {
	case permission.Ask:
		v.mesh.ask(a.Request)
	case permission.Reply:
		v.mesh.reply(a.Answer)
	case permission.StoreToken:
		if v.kept.Tokens == nil {
			v.kept.Tokens = map[string]arbiter.Token{}
		}
		v.kept.Tokens[a.Claim] = max(v.kept.Tokens[a.Claim], a.Token)
		v.bound.Promise(a.Bind)
		v.stored = append(v.stored, func() { v.keeper.Stored(v.now(), a, nil) })
	case permission.StoreMembers:
		v.kept.Enrolled = a.Enrolled
		v.stored = append(v.stored, func() { v.keeper.MembersStored(v.now(), a.Enrolled, nil) })
	case permission.StoreRuns:
		v.kept.Runs = a.Kept
		v.stored = append(v.stored, func() { v.keeper.Runs.Stored(v.now(), a.Kept, nil) })
	case permission.UseMembers:
		v.goBy = &a.Members
	case permission.Tell:
		v.world.note("%s %s: %s (%s)", witnessName, a.Claim, a.Text, a.Why)
	case permission.AskWitness, permission.StoreLeft, permission.StoreWitness: // only nodes emit these
	}
}
