package permission_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/tinyetcd"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
)

// Most tests are tables of stories. A story begins with a Keeper that has not been started, takes some steps, and ends with one
// question, which is the same for the whole table. This file has the sites and steps that several subjects share.

type step = func(*rig)

type stories[T comparable] []struct {
	name  string
	site  site
	steps step
	want  T
}

func (all stories[T]) play(t *testing.T, judge func(r *rig, wanted T)) {
	t.Helper()
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) {
			r := s.site.prepare(t)
			s.steps(r)
			judge(r, s.want)
		})
	}
}

// check asks the question at the end of each story.
func check[T comparable](t *testing.T, question func(*rig) T, all stories[T]) {
	t.Helper()
	all.play(t, func(r *rig, wanted T) { want(r, "got", question(r), wanted) })
}

// checkText is check for a sentence, of which a story names only the words that matter. Without words the sentence has to be empty.
func checkText(t *testing.T, question func(*rig) string, all stories[string]) {
	t.Helper()
	all.play(t, func(r *rig, words string) {
		if text := question(r); !strings.Contains(text, words) || (words == "" && text != "") {
			r.t.Errorf("got %q, want %q", text, words)
		}
	})
}

const (
	second = time.Second
	never  = time.Duration(-1)
	vip    = "192.0.2.1"
)

// in returns the time until an instant, or never if that is zero.
func (r *rig) in(at time.Time) time.Duration {
	if at.IsZero() {
		return never
	}
	return at.Sub(r.now)
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// Sites.

var (
	vetoPair     = site{mode: arbiter.ModeVeto}
	leaseOfThree = site{mode: arbiter.ModeLease, members: "n1 n2 n3"}
	quorumOfFive = site{mode: arbiter.ModeQuorum, members: "n1 n2 n3 n4 w1"}
)

func (s site) as(name string) site {
	s.self = name
	return s
}

func (s site) of(members string) site {
	s.members = members
	return s
}

func chain[T any](first, then func(T)) func(T) {
	return func(value T) {
		if first != nil {
			first(value)
		}
		then(value)
	}
}

func (s site) withDisk(change func(*permission.Restored)) site {
	s.disk = chain(s.disk, change)
	return s
}

func (s site) withSettings(change func(*permission.Settings)) site {
	s.settings = chain(s.settings, change)
	return s
}

// fresh has no list of members but that in its file.
func (s site) fresh() site {
	s = s.withSettings(func(set *permission.Settings) { set.Members.Epoch = 0 })
	return s.withDisk(func(kept *permission.Restored) { kept.Enrolled = permission.Enrolled{} })
}

// after has a list that has just replaced one with these nodes.
func (s site) after(former string) site {
	return s.withDisk(func(kept *permission.Restored) {
		kept.Enrolled.Members.Former = strings.Fields(former)
		kept.Enrolled.Settled = false
	})
}

// agreedOn has another mode on its disk than in its file.
func (s site) agreedOn(mode arbiter.Mode) site {
	return s.withDisk(func(kept *permission.Restored) { kept.Enrolled.Members.Mode = mode })
}

// boundFor has given a vote of this length in its last run.
func (s site) boundFor(bind time.Duration) site {
	return s.withDisk(func(kept *permission.Restored) { kept.Bind = bind })
}

// lostVotes does not know which votes its earlier runs have given.
func (s site) lostVotes() site {
	return s.withDisk(func(kept *permission.Restored) { kept.Lost = true })
}

// Steps that order other steps, and let time pass.

func do(steps ...step) step {
	return func(r *rig) {
		for _, s := range steps {
			s(r)
		}
	}
}

func pass(length time.Duration) step { return func(r *rig) { r.run(length) } }

// freeze lets time pass in which nothing happens.
func freeze(length time.Duration) step { return func(r *rig) { r.now = r.now.Add(length) } }

func during(length time.Duration, s step) step {
	return do(slices.Repeat([]step{s, pass(tick)}, int(length/tick))...)
}

func fromNowOn(s step) step { return func(r *rig) { r.habits = append(r.habits, s) } }

// mark hides the actions so far from the question.
func mark(r *rig) { r.actions = nil }

// Steps of this member.

func unstarted(*rig)    {}
func starts(r *rig)     { r.Start(r.now) }
func settles(r *rig)    { r.Settle(r.now) }
func sends(r *rig)      { r.Send(r.now) }
func results(r *rig)    { r.answer() }
func obtains(r *rig)    { r.web.Obtain(r.now, permission.Wish{}) }
func takes(r *rig)      { r.takenToken() }
func drops(r *rig)      { r.web.Drop() }
func adopts(r *rig)     { r.web.Adopt(5, r.now.Add(hold), wait) }
func holds(r *rig)      { r.holds() }
func leases(r *rig)     { r.leases() }
func renews(r *rig)     { r.web.Renew(r.now, 5, 100) }
func givesBack(r *rig)  { r.web.GiveBack(r.now, "") }
func stopping(r *rig)   { r.Stopping(r.now) }
func forced(r *rig)     { r.Vouch(r.now, "web") }
func getsVIP(r *rig)    { r.web.Consists([]string{vip}) }
func beginsDB(r *rig)   { r.db = r.Begin("db") }
func diskStalls(r *rig) { r.diskStalls = true }
func diskFails(r *rig)  { r.diskErr = errDisk }

// joins starts the member among all others.
func joins(r *rig) {
	starts(r)
	members, _ := r.Members()
	nodes, witnesses := members.Others(r.self)
	hears(slices.Concat(nodes, witnesses)...)(r)
}

// up is joins, and lets the waits of a start pass.
func up(r *rig) { do(joins, pass(wait+2*second))(r) }

func obtainsAs(w permission.Wish) step { return func(r *rig) { r.web.Obtain(r.now, w) } }

func learns(claim string, token arbiter.Token) step { return func(r *rig) { r.Learn(claim, token) } }

func retimes(timing witness.Timing) step { return func(r *rig) { r.Retime(r.now, timing) } }

// Steps of the other members.

func hears(names ...string) step {
	return func(r *rig) {
		for _, name := range names {
			r.boots(name, thisRun)
		}
	}
}

func dies(name string) step  { return func(r *rig) { r.dies(name) } }
func stops(name string) step { return func(r *rig) { r.stops(name) } }
func votes(name string) step { return func(r *rig) { r.votes[name] = true } }

func restarts(name string) step {
	return says(name, func(report *arbiter.Report) { report.Incarnation = nextRun })
}

// says changes the reports of a member, and passes one on.
func says(name string, change func(*arbiter.Report)) step {
	return func(r *rig) {
		change(r.reports[name])
		r.hear(name)
	}
}

func reportsClaims(claims ...arbiter.ClaimReport) step {
	return says("n2", func(report *arbiter.Report) { report.Claims = claims })
}

func peerHolds(token arbiter.Token) step {
	return reportsClaims(arbiter.ClaimReport{Claim: "web", Holds: true, Token: token})
}

func noRun(report *arbiter.Report)      { report.Incarnation = 0 }
func otherList(report *arbiter.Report)  { report.Members = "another digest" }
func slowTiming(report *arbiter.Report) { report.Wait = 10 * second }

type request = arbiter.Request

// asked passes on a request for a vote. By default it is request 100 of n2, for "web" with token 7.
func asked(q request) step {
	return func(r *rig) {
		members, digest := r.Members()
		r.Vote(r.now, request{
			Kind: cmp.Or(q.Kind, arbiter.RequestPromise), ID: cmp.Or(q.ID, 100), From: cmp.Or(q.From, "n2"), Claim: cmp.Or(q.Claim, "web"),
			Token: cmp.Or(q.Token, 7), Bind: cmp.Or(q.Bind, wait), Epoch: cmp.Or(q.Epoch, members.Epoch),
			Members: cmp.Or(q.Members, digest), Priority: q.Priority, Has: q.Has, Proposal: q.Proposal,
		})
	}
}

// voted is asked, and lets the disk store the vote.
func voted(q request) step { return do(asked(q), results) }

func votedForPeer(r *rig) { voted(request{})(r) }

func released(from string, id uint64) step {
	return func(r *rig) { r.Vote(r.now, request{Kind: arbiter.RequestReleased, ID: id, From: from, Claim: "web"}) }
}

// answered passes on an answer. By default it is that of n2 to the last request.
func answered(a arbiter.Answer) step {
	return func(r *rig) {
		q := last[permission.Ask](r).Request
		whole := a
		whole.ID = cmp.Or(a.ID, q.ID)
		whole.From = cmp.Or(a.From, "n2")
		whole.Claim = cmp.Or(a.Claim, q.Claim, "web")
		r.Answered(r.now, whole)
	}
}

func refuses(name string) step { return answered(arbiter.Answer{From: name, Why: "no"}) }

// agrees says that the members have agreed on these, after a list with the former nodes.
func agrees(names, former string) step {
	return func(r *rig) {
		present, _ := r.Members()
		next := listOf(present.Mode, names)
		next.Former = strings.Fields(former)
		r.agreeOn(next)
	}
}

// Steps of the etcd.

func etcdAway(r *rig)  { r.etcdAway = true }
func etcdBack(r *rig)  { r.etcdAway = false }
func losesEtcd(r *rig) { r.losesEtcd() }
func emptyEtcd(r *rig) { r.etcd = tinyetcd.Empty(1) }
func watches(r *rig)   { r.WitnessSeen(r.now, r.etcd.Observation) }

// swapsNow makes the node ask the witness at once, as it does after each release.
func swapsNow(r *rig) { do(released("n2", 1), sends, results)(r) }

func peerRenews(r *rig) {
	r.renewsAtEtcd("n2", thisRun)
	watches(r)
}

// recorded writes the record of a claim. By default n2 holds "web" with token 3.
func recorded(record witness.ClaimRecord) step {
	record.Claim = cmp.Or(record.Claim, "web")
	record.Holder = cmp.Or(record.Holder, "n2")
	record.Token = cmp.Or(record.Token, 3)
	record.Incarnation = thisRun
	return func(r *rig) {
		r.etcd.Write(witness.Swap{Claims: []witness.ClaimRecord{record}})
		peerRenews(r)
	}
}

func peerLeases(r *rig)   { recorded(witness.ClaimRecord{})(r) }
func peerReleases(r *rig) { recorded(witness.ClaimRecord{Released: true})(r) }

// Questions.

func permitted(r *rig) bool                 { return r.web.Permitted(r.now) }
func grantedBy(r *rig) arbiter.By           { return r.web.Grant(r.now).By }
func deadline(r *rig) time.Duration         { return r.in(r.Deadline(r.now)) }
func barToTake(r *rig) arbiter.ReasonCode   { return r.Bar(r.now, false).Code }
func barToHold(r *rig) arbiter.ReasonCode   { return r.Bar(r.now, true).Code }
func lastAnswer(r *rig) arbiter.Answer      { return last[permission.Reply](r).Answer }
func enrolled(r *rig) permission.Enrolled   { return last[permission.StoreMembers](r).Enrolled }
func count[A permission.Action](r *rig) int { return len(emitted[A](r)) }

// takenToken takes "web"; 0: not yet.
func (r *rig) takenToken() arbiter.Token {
	token, _ := r.web.Take(r.now, permission.Wish{})
	return token
}

// requests counts the requests of one kind to n2.
func requests(kind arbiter.RequestKind) func(*rig) int {
	return func(r *rig) int {
		other := func(a permission.Ask) bool { return a.Request.Kind != kind || a.Request.To != "n2" }
		return len(slices.DeleteFunc(emitted[permission.Ask](r), other))
	}
}

// messages counts the messages for the operator that have these words.
func messages(words string) func(*rig) int {
	return func(r *rig) int {
		other := func(m permission.Tell) bool { return !strings.Contains(m.Text+": "+m.Why, words) }
		return len(slices.DeleteFunc(emitted[permission.Tell](r), other))
	}
}
