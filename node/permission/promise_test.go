package permission

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/witness"
)

var tableNow = time.Unix(1000, 0).UTC()

// waitFor is how long a promise has to last with the timing fast.
const waitFor = 715 * time.Millisecond

func fast() witness.Timing { return witness.Fast() }

func ask(id uint64, from string) arbiter.Request {
	return arbiter.Request{ID: id, Kind: arbiter.RequestPromise, From: from, Claim: "web", Bind: waitFor}
}

// asks returns a request for a promise of another length.
func asks(id uint64, from string, bind time.Duration) arbiter.Request {
	r := ask(id, from)
	r.Bind = bind
	return r
}

func TestPromises(t *testing.T) {
	at := func(ms int) time.Time { return tableNow.Add(time.Duration(ms) * time.Millisecond) }
	type step struct {
		ms      int
		ask     arbiter.Request
		release uint64 // not 0: instead of asking, ask.From says that it has let go, with this ID
		why     string
		to      string // to whom the claim is promised afterwards
	}
	for _, c := range []struct {
		name  string
		steps []step
	}{
		{"refuses after its start, for it may have promised before", []step{
			{
				ms: 0, ask: ask(1, "n2"),
				why: "this member has just started, and a vote that it gave before the restart may still be valid for another 715 ms",
				to:  forgotten,
			},
			{
				ms: 714, ask: ask(2, "n2"),
				why: "this member has just started, and a vote that it gave before the restart may still be valid for another 1 ms",
				to:  forgotten,
			},
			{ms: 715, ask: ask(3, "n2"), to: "n2"},
		}},
		{"only to one at a time", []step{
			{ms: 1000, ask: ask(1, "n2"), to: "n2"},
			{ms: 1714, ask: ask(1, "n3"), why: "this node has voted for n2", to: "n2"},
			{ms: 1715, ask: ask(2, "n3"), to: "n3"},
		}},
		{"the same node may ask again, and so keep it", []step{
			{ms: 1000, ask: ask(1, "n2"), to: "n2"},
			{ms: 1500, ask: ask(2, "n2"), to: "n2"},
			{ms: 2000, ask: ask(1, "n3"), why: "this node has voted for n2", to: "n2"},
		}},
		{"ends when its owner has let go", []step{
			{ms: 1000, ask: ask(1, "n2"), to: "n2"},
			{ms: 1100, ask: ask(0, "n2"), release: 2, to: ""},
			{ms: 1101, ask: ask(1, "n3"), to: "n3"},
		}},
		{"does not end by another's word", []step{
			{ms: 1000, ask: ask(1, "n2"), to: "n2"},
			{ms: 1100, ask: ask(0, "n3"), release: 2, to: "n2"},
		}},
		{"does not end by a word that was overtaken", []step{
			{ms: 1000, ask: ask(7, "n2"), to: "n2"},
			{ms: 1100, ask: ask(0, "n2"), release: 6, to: "n2"},
			{ms: 1100, ask: ask(1, "n3"), why: "this node has voted for n2", to: "n2"},
		}},
		{"a question that comes late does not make it older", []step{
			{ms: 1000, ask: ask(7, "n2"), to: "n2"},
			{ms: 1100, ask: ask(5, "n2"), why: "the vote request is outdated: a newer request has replaced it", to: "n2"},
			{ms: 1200, ask: ask(0, "n2"), release: 6, to: "n2"},
		}},
		{"lasts for as long as it was asked for, whatever this member's own timing is", []step{
			{ms: 1000, ask: asks(1, "n2", 9*time.Second), to: "n2"},
			{ms: 9999, ask: ask(1, "n3"), why: "this node has voted for n2", to: "n2"},
			{ms: 10000, ask: ask(2, "n3"), to: "n3"},
		}},
		{"a shorter one does not end a longer one", []step{
			{ms: 1000, ask: asks(1, "n2", 9*time.Second), to: "n2"},
			{ms: 2000, ask: ask(2, "n2"), to: "n2"},
			{ms: 9999, ask: ask(1, "n3"), why: "this node has voted for n2", to: "n2"},
		}},
		{"not for ever, and not for no time", []step{
			{
				ms: 1000, ask: asks(1, "n2", 25*time.Hour),
				why: "a vote lasting 25 h was requested, but the duration must be above 0 and at most 24 h", to: "",
			},
			{
				ms: 1000, ask: asks(1, "n2", 0),
				why: "a vote lasting 0 ms was requested, but the duration must be above 0 and at most 24 h", to: "",
			},
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := NewPromises(tableNow.Add(waitFor))
			for i, s := range c.steps {
				now, why := at(s.ms), ""
				if s.release != 0 {
					s.ask.ID = s.release
					p.Release(s.ask)
				} else {
					why = p.Grant(now, s.ask)
				}
				if to := bound(p.To(now, "web")); why != s.why || to != s.to {
					t.Errorf("step %d at %d ms: why %q, promised to %q; want %q, %q", i, s.ms, why, to, s.why, s.to)
				}
			}
			if to := bound(p.To(at(1), "mail")); to != forgotten {
				t.Errorf("another claim is promised to %q just after the start", to)
			}
		})
	}
}

// forgotten stands for the unknown node to which the previous run may have promised a claim.
const forgotten = "?"

func bound(b arbiter.Bond) string {
	if b.Forgotten {
		return forgotten
	}
	return b.Node
}

// A round ends as soon as it can no longer succeed, and no sooner.
func TestBallotFails(t *testing.T) {
	yes := func(from string) arbiter.Answer { return arbiter.Answer{ID: 7, From: from, Yes: true, Bind: waitFor} }
	no := func(from string) arbiter.Answer {
		return arbiter.Answer{ID: 7, From: from, Why: "this node has voted for n4"}
	}
	for _, c := range []struct {
		name    string
		needed  int
		answers []arbiter.Answer
		gone    string
		want    bool
	}{
		{"nobody has answered", 1, nil, "", false},
		{"one of two may refuse", 1, []arbiter.Answer{no("n2")}, "", false},
		{"both refuse", 1, []arbiter.Answer{no("n2"), no("n3")}, "", true},
		{"both are needed", 2, []arbiter.Answer{no("n2")}, "", true},
		{"one refuses, the other is gone", 1, []arbiter.Answer{no("n2")}, "n3", true},
		{"the one that refuses is gone", 1, []arbiter.Answer{no("n2")}, "n2", false},
		{"the one that promised is gone since", 2, []arbiter.Answer{yes("n2")}, "n2", false},
		{"one is gone, both are needed", 2, nil, "n3", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := NewBallot(fast(), []string{"n2", "n3"}, c.needed)
			b.Open(tableNow, 7)
			for _, a := range c.answers {
				b.Answered(a)
			}
			if got := b.Failed(func(voter string) bool { return voter == c.gone }); got != c.want {
				t.Errorf("%t, want %t", got, c.want)
			}
		})
	}
}

func TestBallot(t *testing.T) {
	at := func(ms int) time.Time { return tableNow.Add(time.Duration(ms) * time.Millisecond) }
	yes := func(id uint64, from string) arbiter.Answer {
		return arbiter.Answer{ID: id, From: from, Yes: true, Bind: waitFor}
	}
	no := func(id uint64, from, why string) arbiter.Answer { return arbiter.Answer{ID: id, From: from, Why: why} }
	for _, c := range []struct {
		name    string
		needed  int
		play    func(*Ballot)
		until   time.Time
		missing string
	}{
		{"nobody asked", 2, func(*Ballot) {}, time.Time{}, "n2 has not answered; n3 has not answered"},
		{"counts from the asking", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.Answered(yes(7, "n3"))
		}, at(600), ""},
		{"all are needed", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.Answered(no(7, "n3", "this node has voted for n9"))
		}, time.Time{}, "n3 refuses: this node has voted for n9"},
		{"a majority is enough", 1, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
		}, at(600), "n3 has not answered"},
		{"twice the same voice is one", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.Answered(yes(7, "n2"))
		}, time.Time{}, "n3 has not answered"},
		{"strangers have no voice", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.Answered(yes(7, "n9"))
		}, time.Time{}, "n3 has not answered"},
		{"a late answer to an earlier round counts for nothing", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.Open(at(150), 8)
			b.Answered(yes(7, "n3"))
			b.Answered(yes(8, "n2"))
		}, time.Time{}, "n3 has not answered"},
		{"a round that fails leaves what the one before gave", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.Answered(yes(7, "n3"))
			b.Open(at(150), 8)
			b.Answered(yes(8, "n2"))
		}, at(600), "n3 has not answered"},
		{"yes after no", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(no(7, "n2", "busy"))
			b.Answered(yes(7, "n2"))
			b.Answered(yes(7, "n3"))
		}, at(600), ""},
		{"no after yes: the promise was made", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.Answered(no(7, "n2", "busy"))
			b.Answered(yes(7, "n3"))
		}, at(600), ""},
		{"the end forgets, also what comes late", 2, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(yes(7, "n2"))
			b.End()
			b.Answered(yes(7, "n3"))
			b.Answered(yes(0, "n3"))
		}, time.Time{}, "n3 has not answered"},
		{"a promise that ends too soon is none", 1, func(b *Ballot) {
			b.Open(at(0), 7)
			b.Answered(arbiter.Answer{ID: 7, From: "n2", Yes: true, Bind: waitFor - 1})
		}, time.Time{}, "n2 refuses: its vote would last only 714 ms, which is shorter than requested; n3 has not answered"},
		{"alone in the cluster nobody needs to agree", 0, func(b *Ballot) { b.Open(at(5), 7) }, at(605), "n2 has not answered; n3 has not answered"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := NewBallot(fast(), []string{"n2", "n3"}, c.needed)
			c.play(b)
			if !b.Until().Equal(c.until) || b.Missing() != c.missing {
				t.Errorf("until %v, missing %q; want %v, %q", b.Until(), b.Missing(), c.until, c.missing)
			}
		})
	}
}

// TestPromisesExclude plays random stories of nodes that ask each other for one claim. Messages are delayed,
// lost, repeated and reordered, links are cut, nodes hang and restart, and clocks run up to 1 % apart. Each run
// of a node has its own timing, as while a setting is changed node by node. Two nodes must never serve at once.
func TestPromisesExclude(t *testing.T) {
	compute.Take(t)
	held := map[bool]time.Duration{}
	seeds := compute.Seeds(t, 1000)
	for _, seed := range seeds {
		s := newStory(seed, 2+int(seed%4), seed/4%2 == 0, 0)
		s.run(30 * time.Second)
		held[s.majority] += s.held
		if s.problem != "" {
			t.Fatalf("seed %d, %d nodes, majority %t: %s\nreplay: go test ./node/permission -run TestPromisesExclude -seeds 1 -seed %d\n%s",
				seed, len(s.nodes), s.majority, s.problem, seed, strings.Join(s.trace[max(0, len(s.trace)-60):], "\n"))
		}
	}
	t.Logf("%d stories; held for %v with all others, %v with a majority",
		len(seeds), held[false].Round(time.Second), held[true].Round(time.Second))
	length := time.Duration(len(seeds)) * 30 * time.Second
	if len(seeds) >= 100 && min(held[false], held[true]) < length/50 {
		t.Error("hardly anybody ever served: the stories prove nothing")
	}
}

// TestPromisesNeedTheWait shows that the stories can fail. A promise that lasts only as long as its giver would
// need is too short. So is, where all others have to promise, one that lasts half as long as the holder serves.
func TestPromisesNeedTheWait(t *testing.T) {
	for majority, planted := range map[bool]time.Duration{true: waitFor, false: fast().Hold / 2} {
		found := false
		for seed := uint64(1); seed <= 300 && !found; seed++ {
			s := newStory(seed, 2+int(seed%4), majority, planted)
			s.run(30 * time.Second)
			found = s.problem != ""
		}
		if !found {
			t.Errorf("majority %t: promises of %v were never found out", majority, planted)
		}
	}
}

// story is one random run.
type story struct {
	rand     *rand.Rand
	now      time.Duration // true time
	queue    storyQueue
	order    int
	nodes    []*storyNode
	cuts     map[[2]*storyNode]time.Duration // cut in one direction until then
	majority bool
	planted  time.Duration // not 0: every promise lasts for this time, whatever the request says
	held     time.Duration
	trace    []string
	problem  string
}

// storyNode behaves like a node of package node: it asks while it wants or serves, and promises only while it
// neither holds nor has promises itself.
type storyNode struct {
	s        *story
	name     string
	rate     float64
	offset   time.Time
	life     int  // number of the run: what belongs to an earlier one is void
	up       bool // neither frozen nor dead
	id       uint64
	timing   witness.Timing
	bind     time.Duration // on its disk: the longest promise that it has given
	promises *Promises
	ballot   *Ballot
	wants    bool
	serving  bool
	end      time.Time     // end of the holding by its own clock, including a late stop
	since    time.Duration // when it began to serve
}

func newStory(seed uint64, n int, majority bool, planted time.Duration) *story {
	s := &story{rand: rand.New(rand.NewPCG(seed, 7)), majority: majority, planted: planted, cuts: map[[2]*storyNode]time.Duration{}}
	for i := range n {
		s.nodes = append(s.nodes, &storyNode{
			s: s, name: fmt.Sprintf("n%d", i+1), rate: 1 + s.rand.Float64()*0.01,
			offset: tableNow.Add(time.Duration(s.rand.Int64N(int64(time.Hour)))),
		})
	}
	for _, n := range s.nodes {
		s.after(time.Duration(s.rand.Int64N(int64(time.Second))), n.start)
	}
	return s
}

func (s *story) after(wait time.Duration, do func()) {
	s.order++
	heap.Push(&s.queue, storyItem{s.now + wait, s.order, do})
}

func (s *story) run(length time.Duration) {
	for len(s.queue) > 0 && s.problem == "" {
		it := heap.Pop(&s.queue).(storyItem)
		if it.at > length {
			return
		}
		s.now = it.at
		it.do()
		serving := ""
		for _, n := range s.nodes {
			if n.serves() {
				if serving != "" {
					s.problem = fmt.Sprintf("at %v %s and %s serve", s.now, serving, n.name)
				}
				serving = n.name
			}
		}
	}
}

func (s *story) note(format string, args ...any) {
	s.trace = append(s.trace, fmt.Sprintf("%9.3f ", s.now.Seconds())+fmt.Sprintf(format, args...))
}

// chance is true once in n times.
func (s *story) chance(n int) bool { return s.rand.IntN(n) == 0 }

// carry delivers a message: usually soon, sometimes late, twice or not at all, and never over a cut link.
func (s *story) carry(from, to *storyNode, do func()) {
	if s.chance(10) || s.now < s.cuts[[2]*storyNode{from, to}] {
		return
	}
	for range 1 + s.rand.IntN(10)/9 {
		delay := time.Duration(s.rand.Int64N(int64(50 * time.Millisecond)))
		if s.chance(10) {
			delay = time.Duration(s.rand.Int64N(int64(2 * time.Second)))
		}
		s.after(delay, do)
	}
}

// clock is the node's own time.
func (n *storyNode) clock() time.Time {
	return n.offset.Add(time.Duration(float64(n.s.now) * n.rate))
}

// serves reports whether the node may be serving the claim now: until the deadline, and as late after it as the
// kernel may be.
func (n *storyNode) serves() bool { return n.serving && n.clock().Before(n.end) }

// start starts the node. Each later start cleans up first.
func (n *storyNode) start() {
	n.stop("restarts")
	n.life++
	n.up = true
	n.timing = fast()
	if n.s.chance(3) {
		n.timing = witness.Timing{Renew: 500 * time.Millisecond, Hold: 2 * time.Second, Wait: 2200 * time.Millisecond, Late: fast().Late}
	}
	n.promises = NewPromises(n.clock().Add(max(n.bind, n.timing.Wait)))
	var voters []string
	for _, o := range n.s.nodes {
		if o != n {
			voters = append(voters, o.name)
		}
	}
	needed := len(voters)
	if n.s.majority {
		needed = (len(voters) + 1) / 2
	}
	n.ballot = NewBallot(n.timing, voters, needed)
	n.turn(n.life)
}

func (n *storyNode) stop(why string) {
	if n.serving {
		n.s.note("%s stops: %s", n.name, why)
		n.s.held += n.s.now - n.since
	}
	n.serving = false
}

// turn is what a node does from time to time.
func (n *storyNode) turn(life int) {
	s := n.s
	if n.life != life {
		return
	}
	switch now := n.clock(); {
	case s.chance(100):
		n.life++
		n.up = false // it goes on serving until its deadline
		s.note("%s hangs", n.name)
		s.after(time.Duration(s.rand.Int64N(int64(time.Second)<<s.rand.IntN(3)/2)), n.start)
		return
	case n.serving && !n.ballot.Until().After(now):
		n.stop("the promises have ended")
		n.ballot.End()
	case n.serving && s.chance(20):
		n.letGo()
	case n.serving:
		n.ask(now)
	case n.promises.To(now, "web") != (arbiter.Bond{}):
	case n.wants && n.ballot.Until().After(now):
		n.serving, n.since = true, s.now
		n.end = n.ballot.Until().Add(fast().Late)
		s.note("%s serves until %v on its clock", n.name, n.end.Sub(n.offset))
	case n.wants:
		n.ask(now)
	}
	if s.chance(60) {
		o := s.nodes[s.rand.IntN(len(s.nodes))]
		s.cuts[[2]*storyNode{n, o}] = s.now + time.Duration(s.rand.Int64N(int64(2*time.Second)))
	}
	if s.chance(15) {
		n.wants = !n.wants
	}
	s.after(time.Duration(s.rand.Int64N(int64(150*time.Millisecond))), func() { n.turn(life) })
}

// letGo releases the claim and tells the others.
func (n *storyNode) letGo() {
	n.stop("lets go")
	n.ballot.End()
	n.id++
	n.wants = n.s.chance(2)
	r := arbiter.Request{ID: n.id, Kind: arbiter.RequestReleased, From: n.name, Claim: "web"}
	for _, o := range n.s.nodes {
		if o != n {
			n.s.carry(n, o, func() {
				if o.up {
					o.promises.Release(r)
				}
			})
		}
	}
}

func (n *storyNode) ask(now time.Time) {
	n.id++
	r, life := asks(n.id, n.name, n.ballot.Open(now, n.id)), n.life
	if n.ballot.Until().Add(fast().Late).After(n.end) && n.serving {
		n.end = n.ballot.Until().Add(fast().Late)
	}
	for _, o := range n.s.nodes {
		if o == n {
			continue
		}
		n.s.carry(n, o, func() {
			if !o.up {
				return
			}
			a := arbiter.Answer{ID: r.ID, From: o.name, To: n.name, Bind: r.Bind, Why: o.promise(r)}
			a.Yes = a.Why == ""
			n.s.carry(o, n, func() {
				if n.life == life {
					n.answered(a)
				}
			})
		})
	}
}

func (n *storyNode) answered(a arbiter.Answer) {
	n.ballot.Answered(a)
	if n.serving && n.ballot.Until().After(n.clock()) && n.ballot.Until().Add(fast().Late).After(n.end) {
		n.end = n.ballot.Until().Add(fast().Late)
	}
}

func (n *storyNode) promise(r arbiter.Request) string {
	switch now := n.clock(); {
	case n.serves(), n.ballot.Until().After(now):
		return "engaged"
	default:
		if n.s.planted > 0 {
			r.Bind = n.s.planted
		}
		why := n.promises.Grant(now, r)
		n.bind = max(n.bind, n.promises.Longest())
		return why
	}
}

type storyItem struct {
	at    time.Duration
	order int
	do    func()
}

// storyQueue is a heap of future events.
type storyQueue []storyItem

func (q storyQueue) Len() int { return len(q) }
func (q storyQueue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].order < q[j].order
}
func (q storyQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *storyQueue) Push(x any)   { *q = append(*q, x.(storyItem)) }
func (q *storyQueue) Pop() any {
	old := *q
	it := old[len(old)-1]
	*q = old[:len(old)-1]
	return it
}
