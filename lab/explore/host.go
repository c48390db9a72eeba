package explore

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
	"github.com/solovip/solovip/witness/bucket"
)

// host is a load balancer: its disk, its kernel, its guarded service, and the daemon around the node under test.
type host struct {
	world  *World
	number int
	run    int // numbers the starts of the daemon
	disk   disk
	kernel kernel
	guard  guard

	node   *node.Node // nil: no daemon runs
	frozen bool
	exec   *executor.Executor
	inbox  []message     // what arrived while the daemon was frozen
	asked  []uint64      // operations at the witness without a result
	seen   int64         // the latest revision of the witness that the daemon has seen
	token  arbiter.Token // of the present holding
	told   arbiter.Token // the highest token of any earlier holding that the daemon knows of
	heard  [members]time.Time
	alive  [members]bool
	news   [members]stamp // the newest report of each member
}

// stamp orders reports.
type stamp struct{ incarnation, seq uint64 }

// disk is what survives a power cut.
type disk struct {
	restart.Disk
	began  time.Time // of the present run
	fenced fencing.Record
}

// kernel is what the kernel knows about the claim. It goes on when the daemon does not.
type kernel struct {
	gated bool      // the gate knows the addresses
	until time.Time // the gate is open until then
	gone  time.Time // the addresses are there until then
	// listed is what the run state says of the claim; nil: nothing.
	listed *restart.Claim
}

// guard is the guarded service.
type guard struct {
	on      bool
	excused bool // it should have stopped while the daemon could not stop it, which docs/reference/limits.md lists
}

const (
	advertEvery = 600 * time.Millisecond
	downAdverts = 3
	// guardLimit is how long the guarded service takes to stop, and how long it may take.
	guardLimit = time.Second
	// aliveFor is how long a member may be silent before the mesh takes it for dead.
	aliveFor = 800 * time.Millisecond
)

var (
	errLost = errors.New("no reply from the witness")
)

func (h *host) name() string { return memberName(h.number) }

// pace is how long 200 s are on the host's clock. The clock of the first node is too slow, that of the second one too
// fast, so that they differ by as much as the timing allows for.
func (h *host) pace() int { return 199 + 2*h.number }

// now returns what the boot clock shows.
func (h *host) now() time.Time { return time.Unix(100, int64(h.world.age())*int64(h.pace())/200).UTC() }

// at returns the true time at which the boot clock shows this instant.
func (h *host) at(boot time.Time) time.Time {
	pace := time.Duration(h.pace())
	return began.Add((boot.Sub(time.Unix(100, 0))*200 + pace - 1) / pace)
}

// start cleans up what the previous daemon has left, and starts a new one.
func (h *host) start() {
	d := &h.disk
	found := restart.Found{Now: h.now(), Stored: d.Restored(d.Start(uint64(h.world.now.UnixNano()) + uint64(h.number)))}
	if c := h.kernel.listed; c != nil {
		found.Listed = map[string]restart.Claim{claimName: *c}
	}
	if h.now().Before(h.kernel.gone) {
		found.On = []string{claimName}
	}
	kept := restart.Decide(found).Restored
	h.kernel, h.guard, d.began = kernel{}, guard{}, h.now()
	if d.fenced.ID != "" {
		kept.Fenced = []fencing.Record{d.fenced}
	}
	cfg := h.config()
	n, err := node.New(cfg, kept)
	if err != nil {
		panic("explore: " + err.Error())
	}
	*h = host{world: h.world, number: h.number, run: h.run + 1, disk: h.disk, told: d.Tokens[claimName], node: n}
	h.connect(cfg)
	h.world.note("%s: the daemon starts", h.name())
	h.step(node.Start{})
	if cfg.Bucket != "" {
		h.step(node.BucketTried{})
	}
	h.world.third.poll()
}

func (h *host) config() node.Config {
	return node.Config{
		Name: h.name(), Mode: h.world.mode, Bucket: h.world.bucket, Members: h.world.members(), Timing: h.timing(), Isolation: arbiter.IsolationClaim, ClearAfter: 5 * time.Second,
		Parting: arbiter.PartingVote{For: 2 * time.Second}, // short enough to expire in a story
		Claims: []node.ClaimConfig{{
			Name: claimName, Guarded: true, GuardLimit: guardLimit, GuardTries: 3,
			Instances: []node.InstanceConfig{{Address: memberAddress(h.number), VRRP: vrrp.Config{
				Name: claimName, VRID: 51, Version: vrrp.V3, Priority: uint8(150 - 10*h.number), AdvertInterval: advertEvery, Preempt: true,
				Source: memberAddress(h.number), Addresses: []netip.Addr{vip()}, DownAdverts: downAdverts, GARP: vrrp.GARP{Delay: 5 * time.Second, Repeat: 5},
			}}},
		}},
	}
}

func vip() netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, 100}) }

// timing has short times, so that much happens in a short story. Renewals repeat with the beats.
func timing() witness.Timing {
	t := witness.Auto(advertEvery, downAdverts)
	t.Renew = beatEvery
	return t
}

// timing returns the node's timing. A pair with a bucket has none below that of the bucket.
func (h *host) timing() witness.Timing {
	if h.world.bucket == "" {
		return timing()
	}
	t := witness.Auto(time.Second, downAdverts)
	t.Renew = beatEvery
	return t
}

// end ends the daemon. Kernel and service go on.
func (h *host) end() {
	*h = host{world: h.world, number: h.number, run: h.run, disk: h.disk, kernel: h.kernel, guard: h.guard}
	h.world.flight = slices.DeleteFunc(h.world.flight, func(m message) bool { return m.from == h.number && m.to == h.number })
}

// take plays a turn of the story.
func (h *host) take(t turn) {
	switch t.kind { //nolint:exhaustive // the others are not about a host
	case freeze:
		h.frozen = true
	case thaw:
		h.thaw()
	case kill:
		h.end()
	case crash:
		h.end()
		h.kernel, h.guard = kernel{}, guard{}
	case stop:
		h.step(node.Stop{})
	case start:
		h.start()
	default:
		panic("explore: no turn of a host: " + t.String())
	}
}

// thaw lets the daemon go on: first with what it was about to do, then with what has arrived.
func (h *host) thaw() {
	h.guard.excused = h.guard.on && h.overdue()
	h.frozen = false
	for _, m := range h.inbox {
		h.world.queue(m, 0)
	}
	h.inbox = nil
}

func (h *host) runs() bool { return h.node != nil && !h.frozen }

// due returns when the host does something by itself.
func (h *host) due() time.Time {
	due := never
	if !h.runs() {
		return due
	}
	if at := h.node.Deadline(); !at.IsZero() {
		due = h.at(at)
	}
	for i, alive := range h.alive {
		if silent := h.at(h.heard[i].Add(aliveFor)); alive && silent.Before(due) {
			due = silent
		}
	}
	return due
}

// tick does what is due.
func (h *host) tick() {
	for i, alive := range h.alive {
		if alive && !h.now().Before(h.heard[i].Add(aliveFor)) {
			h.alive[i] = false
			h.step(node.PeerAlive{Name: memberName(i)})
		}
	}
	h.step(node.Tick{})
}

// step has the node handle an event, after those that it has not handled yet.
func (h *host) step(ev node.Event) { h.exec.Post(ev) }

// busy reports whether the daemon has something to do at this instant.
func (h *host) busy() bool { return h.runs() && h.exec.Busy() }

// work carries out one action, or passes the next event to the node.
func (h *host) work() {
	if len(h.exec.Next()) > 0 {
		h.exec.Advance()
		h.world.judge()
		return
	}
	h.disk.Pass(h.now().Sub(h.disk.began))
	h.exec.Advance()
}

// affects reports whether it matters if the daemon stops before it does what it does next.
func (h *host) affects() bool {
	if h.exec == nil || len(h.exec.Next()) == 0 {
		return false
	}
	switch h.exec.Next()[0].(type) {
	case node.StoreToken, node.ArmGate, node.ShutGate, node.AddAddresses, node.RemoveAddresses, node.StartGuards, node.StopGuards, node.AskWitness, node.AskBucket, node.Reply, node.StoreLeft:
		return true
	default:
		return false
	}
}

// receive handles a message.
func (h *host) receive(m message) {
	switch {
	case h.node == nil || m.run != 0 && m.run != h.run:
		return
	case h.frozen:
		h.inbox = append(h.inbox, m)
		return
	}
	switch what := m.what.(type) {
	case arbiter.Report:
		h.hear(m.from, what)
	case node.WitnessDone:
		h.answered(what.ID, what)
	case node.BucketDone:
		h.answered(what.Result.ID, what)
	case timeout:
		h.answered(uint64(what), h.lost(uint64(what)))
	case node.WitnessSeen:
		h.seen = max(h.seen, what.Observation.Revision)
		h.step(what)
	case probed:
		h.step(h.probe())
	case node.GuardsDone:
		if !what.On {
			h.guard = guard{}
		}
		h.step(what)
	case node.Event:
		h.step(what)
	case node.Action:
		h.stored(what)
	}
}

// hear handles a member's report.
func (h *host) hear(from int, r arbiter.Report) {
	if c, ok := r.Claim(claimName); ok && c.Holds {
		h.told = max(h.told, c.Token)
	}
	h.heard[from] = h.now()
	if !h.alive[from] && !r.Leaving {
		h.alive[from] = true
		h.step(node.PeerAlive{Name: r.Node, Alive: true})
	}
	if s, was := (stamp{r.Incarnation, r.Seq}), h.news[from]; s.incarnation > was.incarnation || s.incarnation == was.incarnation && s.seq > was.seq {
		h.news[from] = s
		h.step(node.PeerReport{Report: r})
	}
}

// lost returns the result of an operation without an answer.
func (h *host) lost(id uint64) node.Event {
	if h.world.bucket != "" {
		return node.BucketDone{Result: bucket.Result{ID: id, Err: errLost}}
	}
	return node.WitnessDone{ID: id, Err: errLost}
}

// answered passes on the result of an operation at the witness or the bucket, unless there was one before.
func (h *host) answered(id uint64, ev node.Event) {
	if i := slices.Index(h.asked, id); i >= 0 {
		h.asked = slices.Delete(h.asked, i, i+1)
		h.world.flight = slices.DeleteFunc(h.world.flight, func(m message) bool { return m.to == h.number && m.what == timeout(id) })
		if done, is := ev.(node.WitnessDone); is {
			h.seen = max(h.seen, done.Outcome.Revision)
		}
		h.step(ev)
	}
}

// overdue reports whether the last permission has ended.
func (h *host) overdue() bool { return !h.now().Before(h.kernel.until) }

func (h *host) sighting() sim.Sighting {
	return sim.Sighting{
		Host: h.name(), Guard: h.guard.on, Answers: h.now().Before(h.kernel.gone) && (!h.kernel.gated || !h.overdue()),
		Excused: h.guard.excused || !h.runs() && h.overdue(),
	}
}

// never is an instant that never comes.
var never = time.Unix(1<<40, 0).UTC() //nolint:gochecknoglobals // a constant
