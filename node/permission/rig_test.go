package permission_test

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/tinyetcd"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
)

// The tests of this package use only exported methods, so they outlast a change of its structure.

// The timing of all members.
const (
	renew = 500 * time.Millisecond
	hold  = 2 * time.Second
	wait  = 3 * time.Second
	tick  = 100 * time.Millisecond // how often the rig settles the Keeper, and repeats the reports of the others
)

// Incarnations. They lie further apart than the request numbers of a run reach.
const (
	formerRun uint64 = (iota + 1) << 40
	thisRun
	nextRun
)

var (
	errDisk = errors.New("no space left on device")
	errEtcd = errors.New("no reply from the witness")
)

// memberNamed returns a node such as n2, or a witness such as w1.
func memberNamed(name string) arbiter.Member {
	return arbiter.Member{Name: name, Address: netip.AddrFrom4([4]byte{10, 0, name[0], name[1]}), Witness: name[0] == 'w'}
}

// listOf returns an agreed list of members. Spaces separate their names.
func listOf(mode arbiter.Mode, names string) arbiter.Members {
	var list []arbiter.Member
	for name := range strings.FieldsSeq(names) {
		list = append(list, memberNamed(name))
	}
	members := arbiter.NewMembers(mode, list)
	members.Epoch = 3
	return members
}

// site describes a member of a cluster that has run before.
type site struct {
	mode     arbiter.Mode
	members  string // empty: "n1 n2 w1"
	self     string // empty: n1
	settings func(*permission.Settings)
	disk     func(*permission.Restored)
}

// rig runs one Keeper with the claim "web". It plays the disk, the etcd and the bucket, and the test plays the other members.
type rig struct {
	*permission.Keeper
	t    *testing.T
	web  *permission.Claim
	db   *permission.Claim // nil until a story begins it
	now  time.Time
	self string

	reports map[string]*arbiter.Report // of the members that are heard
	votes   map[string]bool            // the members that give each vote that they are asked for
	holding bool                       // "web" is renewed at each tick
	habits  []step                     // what else happens at each tick

	inquiry permission.Inquiry

	etcd       tinyetcd.Records
	etcdAway   bool
	etcdLag    time.Duration
	diskStalls bool
	diskErr    error
	store      objectStore

	actions []permission.Action // all so far
	pending []permission.Action // those without a result
	seq     uint64
}

// prepare returns a Keeper that has not been started.
func (s site) prepare(t *testing.T) *rig {
	t.Helper()
	members := listOf(s.mode, cmp.Or(s.members, "n1 n2 w1"))
	self := memberNamed(cmp.Or(s.self, "n1"))
	set := permission.Settings{
		Name: self.Name, Witness: self.Witness, Mode: s.mode, Members: members,
		Timing: witness.Timing{Renew: renew, Hold: hold, Wait: wait, Late: tick},
	}
	kept := permission.Restored{
		Incarnation: thisRun, Before: formerRun, Trusted: 1,
		Enrolled: permission.Enrolled{Members: members, File: members, Settled: true},
	}
	if s.settings != nil {
		s.settings(&set)
	}
	if s.disk != nil {
		s.disk(&kept)
	}
	r := &rig{t: t, now: time.Unix(1000, 0), etcd: tinyetcd.Empty(1), reports: map[string]*arbiter.Report{}, votes: map[string]bool{}}
	r.etcd.Write(witness.Swap{Members: &members})
	keeper, err := permission.New(set, kept, func(a permission.Action) {
		r.actions = append(r.actions, a)
		r.pending = append(r.pending, a)
	})
	if err != nil {
		t.Fatal(err)
	}
	r.Keeper = keeper
	r.self = self.Name
	r.web = r.Begin("web")
	return r
}

// start returns a Keeper that has just been started, and hears these members from the first tick on.
func (s site) start(t *testing.T, heard ...string) *rig {
	t.Helper()
	r := s.prepare(t)
	r.Start(r.now)
	for _, name := range heard {
		r.boots(name, thisRun)
	}
	return r
}

// boots lets a run of another member report from now on. The test may change the report at any time.
func (r *rig) boots(name string, run uint64) *arbiter.Report {
	members, digest := r.Members()
	r.reports[name] = &arbiter.Report{
		Node: name, Incarnation: run, Mode: members.Mode, Witness: memberNamed(name).Witness, Wait: wait,
		Epoch: members.Epoch, Members: digest, Parting: arbiter.Parting{Run: run},
	}
	return r.reports[name]
}

// hear passes one report of a member to the Keeper.
func (r *rig) hear(name string) {
	r.seq++
	r.reports[name].Seq = r.seq
	r.Heard(r.now, *r.reports[name], arbiter.Path{})
}

// stops sends the last report of a member.
func (r *rig) stops(name string) {
	r.reports[name].Leaving = true
	r.hear(name)
	r.dies(name)
}

// dies silences a member.
func (r *rig) dies(name string) {
	delete(r.reports, name)
	delete(r.votes, name)
}

// renewsAtEtcd writes the record of another node.
func (r *rig) renewsAtEtcd(name string, run uint64) {
	record := witness.NodeRecord{Node: name, Incarnation: run, Beat: r.etcd.Nodes[name].Record.Beat + 1, HoldMS: hold.Milliseconds()}
	r.etcd.Write(witness.Swap{Nodes: []witness.NodeRecord{record}})
}

// agreeOn tells the Keeper that the members have agreed on the next list.
func (r *rig) agreeOn(next arbiter.Members) {
	present, _ := r.Members()
	next.Epoch = present.Epoch + 1
	r.Answered(r.now, arbiter.Answer{Claim: arbiter.AboutMembers, Members: &next})
	r.run(tick)
}

// holds makes this node the holder of "web", with votes that it has got just now.
func (r *rig) holds() {
	r.web.Adopt(5, r.now.Add(hold), wait)
	r.holding = true
}

// run lets time pass.
func (r *rig) run(length time.Duration) {
	for range length / tick {
		r.now = r.now.Add(tick)
		do(r.habits...)(r)
		for _, name := range slices.Sorted(maps.Keys(r.reports)) {
			r.hear(name)
		}
		r.Settle(r.now)
		if r.holding {
			r.web.Renew(r.now, 5, 100)
		}
		r.Send(r.now)
		r.answer()
	}
}

// until lets time pass until something is so, and returns how long that took. It gives up at the limit.
func (r *rig) until(limit time.Duration, so func() bool) time.Duration {
	began := r.now
	for !so() && r.now.Sub(began) < limit {
		r.run(tick)
	}
	return r.now.Sub(began)
}

// answer gives the pending actions their results.
func (r *rig) answer() {
	due := r.pending
	r.pending = nil
	for _, action := range due {
		switch a := action.(type) {
		case permission.Ask:
			if q := a.Request; r.votes[q.To] && q.Kind == arbiter.RequestPromise {
				r.Answered(r.now, arbiter.Answer{ID: q.ID, From: q.To, Claim: q.Claim, Yes: true, Bind: q.Bind})
			}
		case permission.AskWitness:
			r.swap(a.Operation)
		case permission.AskBucket:
			r.serve(a)
		default:
			r.write(action)
		}
	}
}

func (r *rig) swap(op witness.Operation) {
	if r.etcdAway {
		r.WitnessDone(r.now, op.ID, witness.Outcome{}, errEtcd, true)
		return
	}
	r.now = r.now.Add(r.etcdLag)
	done := r.etcd.Fits(op.Swap)
	if done && op.Swap.Writes() {
		r.etcd.Write(op.Swap)
	}
	r.WitnessDone(r.now, op.ID, witness.Outcome{Done: done, Observation: r.etcd.Observation}, nil, false)
}

func (r *rig) write(action permission.Action) {
	if r.diskStalls {
		r.pending = append(r.pending, action)
		return
	}
	switch a := action.(type) {
	case permission.StoreLeft:
		r.LeftStored(r.diskErr)
	case permission.StoreToken:
		r.Stored(r.now, a, r.diskErr)
	case permission.StoreMembers:
		r.MembersStored(r.now, a.Enrolled, r.diskErr)
	case permission.StoreRuns:
		r.Runs.Stored(r.now, a.Kept, r.diskErr)
	default: // it has no result
	}
}

// emitted returns all actions of one kind so far.
func emitted[A permission.Action](r *rig) (all []A) {
	for _, action := range r.actions {
		if a, is := action.(A); is {
			all = append(all, a)
		}
	}
	return all
}

// last returns the newest action of one kind; zero: there is none.
func last[A permission.Action](r *rig) (a A) {
	if all := emitted[A](r); len(all) > 0 {
		return all[len(all)-1]
	}
	return a
}

// mayTake reports whether nothing bars this node from asking for a claim.
func (r *rig) mayTake() bool { return r.Bar(r.now, false).Code == "" }

// expired reports whether the permission for "web" has ended.
func (r *rig) expired() bool { return !r.web.Permitted(r.now) }

// leaves stops the Keeper, and returns how long it took until it could exit.
func (r *rig) leaves() time.Duration {
	return r.until(time.Minute, func() bool { return r.Leave(r.now) })
}

func want[T comparable](r *rig, what string, got, wanted T) {
	r.t.Helper()
	if got != wanted {
		r.t.Errorf("%s: %v, want %v", what, got, wanted)
	}
}

// wantAbout allows for one renewal period in either direction.
func wantAbout(r *rig, what string, got, wanted time.Duration) {
	r.t.Helper()
	if (got - wanted).Abs() > renew {
		r.t.Errorf("%s: %v, want about %v", what, got, wanted)
	}
}
