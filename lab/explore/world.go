package explore

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/node"
)

// The members by number: the nodes n1 and n2, and the witness w1.
const (
	nodes   = 2
	w1      = nodes
	members = nodes + 1
)

const (
	// latency is how long a message takes, or a write to a disk.
	latency = time.Millisecond
	// beatEvery is the time between two beats. Lasting faults begin and end only then.
	beatEvery = 400 * time.Millisecond
	// claimName is the only claim.
	claimName = "VI_1"
	// settled is how long a cluster takes until it has a holder and has come to rest.
	settled = 5 * time.Second
)

// World is a cluster at one instant. It is plain data: see copyOf and digestOf.
type World struct {
	now    time.Time // the true time, which no node knows
	mode   arbiter.Mode
	bucket string // as in node.Config
	hosts  [nodes]*host
	third  third // the witness
	flight []message
	held   []message              // held up by a fault
	parted [members][members]bool // by the lower number first
	blind  bool                   // adverts and ARP do not pass between the nodes
	beat   time.Time              // when the next beat is due

	check *sim.Checker
	trace bool
	lines []string
}

// message is on its way from one member to another. A message to oneself is the result of an action.
type message struct {
	at       time.Time
	from, to int
	run      int // of the receiver, if only this run may have it; 0: any
	what     any
}

// newWorld returns a cluster whose first node holds the claim. It has come to rest.
func newWorld(l Limits, trace bool) *World {
	w := &World{mode: l.Mode, check: sim.NewChecker(true), now: began, beat: began.Add(beatEvery), trace: trace}
	w.check.Only = l.Rule
	switch {
	case l.Mode == arbiter.ModeLease:
		w.third = newStore(w)
	case l.Bucket:
		w.third, w.bucket = &objectStore{world: w}, "bucket"
	default:
		w.third = newVoter(w)
	}
	for i := range w.hosts {
		w.hosts[i] = &host{world: w, number: i}
	}
	for range 2 { // the second time the disks are no longer new
		for _, h := range w.hosts {
			h.end()
			h.start()
		}
		for end := w.now.Add(settled); w.now.Before(end) && w.check.Fine(); {
			w.step(w.next())
		}
	}
	if etcd, ok := w.third.(*store); ok {
		etcd.backup = etcd.data
	}
	return w
}

// third is the witness: an etcd in mode lease, a voter or a bucket in mode quorum.
type third interface { //nolint:interfacebloat // what all kinds of a third host do
	receive(m message)
	due() time.Time // when it does something by itself
	tick()
	poll()         // at each beat
	turns() []turn // which a story can take at a beat
	take(t turn)
	owes(h *host) bool // a take of the node may still happen, or has happened without its knowledge
}

// began is the true time at which each story begins.
var began = time.Unix(1_700_000_000, 0).UTC() //nolint:gochecknoglobals // a constant

func memberName(i int) string { return [...]string{"n1", "n2", "w1"}[i] }

func memberNumber(name string) int {
	return slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return memberName(i) == name })
}

func memberAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(11 + i)}) }

// members returns the list of members that all files have.
func (w *World) members() arbiter.Members {
	list := []arbiter.Member{{Name: memberName(0), Address: memberAddress(0)}, {Name: memberName(1), Address: memberAddress(1)}}
	if w.mode == arbiter.ModeQuorum && w.bucket == "" {
		list = append(list, arbiter.Member{Name: memberName(w1), Address: memberAddress(w1), Witness: true})
	}
	return arbiter.NewMembers(w.mode, list)
}

// next is what comes next if nothing goes wrong.
type next struct {
	kind nextKind
	at   time.Time
	host *host // with effect and timer
}

type nextKind uint8

const (
	effect  nextKind = iota // the daemon of a host goes on with what it does
	arrival                 // the first message arrives
	timer                   // something is due on a host
	report                  // something is due at the witness
	beat                    // lasting faults can begin and end
)

func (w *World) next() next {
	for _, h := range w.hosts {
		if h.busy() {
			return next{effect, w.now, h}
		}
	}
	n := next{beat, w.beat, nil}
	if due := w.third.due(); due.Before(n.at) {
		n = next{report, due, nil}
	}
	for _, h := range w.hosts {
		if due := h.due(); due.Before(n.at) {
			n = next{timer, due, h}
		}
	}
	if len(w.flight) > 0 && !w.flight[0].at.After(n.at) {
		n = next{arrival, w.flight[0].at, nil}
	}
	if n.at.Before(w.now) {
		n.at = w.now
	}
	return n
}

// step plays what comes next.
func (w *World) step(n next) {
	w.now = n.at
	switch n.kind {
	case effect:
		n.host.work()
	case arrival:
		w.deliver(w.arrived())
	case timer:
		n.host.tick()
	case report:
		w.third.tick()
	case beat:
		w.beat = w.beat.Add(beatEvery)
		w.third.poll()
	}
}

// turns returns the turns that the story can take instead of what comes next or, at a beat, before it.
func (w *World) turns(n next) []turn {
	switch n.kind {
	case effect:
		if i := n.host.number; n.host.affects() {
			return []turn{{kind: freeze, a: i}, {kind: kill, a: i}}
		}
	case arrival:
		if m := w.flight[0]; m.from != m.to && matters(m.what) {
			return []turn{{delay, m.from, m.to}}
		}
	case beat:
		return w.lasting()
	case timer, report:
	}
	return nil
}

// lasting returns the faults that can begin or end at a beat.
func (w *World) lasting() []turn {
	all := w.third.turns()
	for i, h := range w.hosts {
		switch {
		case h.node == nil:
			all = append(all, turn{kind: start, a: i})
		case h.frozen:
			all = append(all, turn{kind: thaw, a: i})
		default:
			all = append(all, turn{kind: crash, a: i}, turn{kind: freeze, a: i}, turn{kind: stop, a: i}, turn{kind: unplug, a: i})
		}
	}
	// Without the management network the witness is cut off, and the nodes have their added path.
	all = append(all, turn{kind: unplug, a: w1})
	if w.blind {
		all = append(all, turn{kind: see})
	} else {
		all = append(all, turn{kind: blind})
	}
	for a := range members {
		for b := a + 1; b < members; b++ {
			if w.parted[a][b] {
				all = append(all, turn{heal, a, b})
			} else {
				all = append(all, turn{part, a, b})
			}
		}
	}
	for i, m := range w.held {
		if w.awaited(m) {
			all = append(all, turn{kind: arrive, a: i})
		}
	}
	return all
}

// awaited reports whether a message that was held up can still have an effect. An answer of the witness has none after
// its time is over.
func (w *World) awaited(m message) bool {
	switch done := m.what.(type) {
	case node.WitnessDone:
		return slices.Contains(w.hosts[m.to].asked, done.ID)
	case node.BucketDone:
		return slices.Contains(w.hosts[m.to].asked, done.Result.ID)
	}
	return true
}

// take has the story take this turn at what comes next.
func (w *World) take(n next, t turn) {
	w.now = n.at
	if n.kind == beat {
		w.step(n)
	}
	w.note("-- %v", t)
	switch {
	case t.kind == part || t.kind == heal:
		w.parted[t.a][t.b] = t.kind == part
	case t.kind == blind || t.kind == see:
		w.blind = t.kind == blind
	case t.kind == unplug:
		for o := range members {
			w.parted[min(t.a, o)][max(t.a, o)] = o != t.a
		}
	case t.kind == delay:
		w.held = append(w.held, w.arrived())
	case t.kind == arrive:
		m := w.held[t.a]
		w.held = slices.Delete(w.held, t.a, t.a+1)
		w.deliver(m)
	case t.a == w1:
		w.third.take(t)
	default:
		w.hosts[t.a].take(t)
	}
	w.judge()
}

// apart reports whether nothing gets from one member to the other.
func (w *World) apart(a, b int) bool { return w.parted[min(a, b)][max(a, b)] }

// send sends a message, unless its sender and receiver are cut off from each other.
func (w *World) send(m message, after time.Duration) {
	if !w.apart(m.from, m.to) {
		w.queue(m, after)
	}
}

// queue has a message arrive after some time.
func (w *World) queue(m message, after time.Duration) {
	m.at = w.now.Add(after)
	i := slices.IndexFunc(w.flight, func(o message) bool { return o.at.After(m.at) })
	if i < 0 {
		i = len(w.flight)
	}
	w.flight = slices.Insert(w.flight, i, m)
}

// arrived removes the first message from those that are on their way.
func (w *World) arrived() message {
	m := w.flight[0]
	w.flight = slices.Delete(w.flight, 0, 1)
	return m
}

func (w *World) deliver(m message) {
	if m.to == w1 {
		w.third.receive(m)
	} else {
		w.hosts[m.to].receive(m)
	}
}

// age returns how long the cluster has been there.
func (w *World) age() time.Duration { return w.now.Sub(began) }

// judge has the checker look who answers for the claim and who runs its services.
func (w *World) judge() {
	var seen [nodes]sim.Sighting
	for i, h := range w.hosts {
		seen[i] = h.sighting()
	}
	w.check.See(w.age(), claimName, seen[:])
}

func (w *World) note(format string, args ...any) {
	if w.trace {
		w.lines = append(w.lines, fmt.Sprintf("%7.3f %s", w.age().Seconds(), fmt.Sprintf(format, args...)))
	}
}

// refuses notes an answer that says no.
func (w *World) refuses(a arbiter.Answer) {
	if !a.Yes && a.Why != "" {
		w.note("%s refuses %s to %s: %s", a.From, a.Claim, a.To, a.Why)
	}
}
