package executor

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// Config is what an Executor works with.
type Config struct {
	Node    Node
	Claims  *Claims
	Clock   Clock
	Gate    Gate // nil: permissions have no deadline, or only the lifetimes of addresses enforce it
	Placer  Placer
	Journal Journal
	// Before and After are acquired before and after the addresses of a claim, each in its order. All are released in the reverse order.
	Before, After []Resource
	Services      Services
	Followers     []Follower
	Effects       Effects
	Log           *slog.Logger
}

// Node decides: it is a [node.Node], or something that watches one.
type Node interface {
	Step(now time.Time, ev node.Event) []node.Action
}

// Clock is the boot clock of a process that may be frozen, and of a machine that may be suspended.
type Clock interface {
	Now() time.Time
	// Wake first repairs what a freeze or a suspension has left, and then returns the time.
	Wake() time.Time
	// Beat is called between effects, so that many slow ones are not taken for a process that hangs.
	Beat()
}

// Effects carries out the actions that change nothing about a holding: messages, storage, programs. It must not block.
type Effects interface {
	// Do returns the result if there is one at once. That of work in the background comes later, as an event for the loop.
	Do(a node.Action) node.Event
	// Probe sends the ARP probes of many claims together.
	Probe(all []node.ProbeAddresses)
}

// Follower keeps something for each claim or instance, held or not: sockets, interfaces with a virtual MAC, drivers of services.
type Follower interface {
	Begin(s Scope)
	// End is called when [Claims] no longer has the scope. Its Claim still has the settings by which it ran.
	End(s Scope)
	// Reload is called when running claims may have got other settings.
	Reload()
}

// Executor owns a node. Only one goroutine may use it.
type Executor struct {
	Config
	resources []Resource           // in the order in which they are acquired
	events    []node.Event         // that the node has not got yet
	actions   []node.Action        // of the last event that have not been carried out yet
	trackers  map[node.Tracker]int // their last values
	reloaded  bool                 // the followers do not know the present settings yet
	unblocked bool                 // the present actions may let a waiting claim begin
	stopped   bool
}

// New returns an Executor that has nothing to do.
func New(cfg Config) *Executor {
	x := &Executor{Config: cfg, trackers: map[node.Tracker]int{}}
	x.resources = slices.Concat(cfg.Before, []Resource{addresses{cfg.Placer, cfg.Gate, cfg.Clock}}, cfg.After)
	return x
}

// Post queues an event for the node.
func (x *Executor) Post(ev node.Event) { x.events = append(x.events, ev) }

// Busy reports whether an event or an action is waiting.
func (x *Executor) Busy() bool { return len(x.events)+len(x.actions) > 0 }

// Stopped reports whether the node has released everything after a [node.Stop].
func (x *Executor) Stopped() bool { return x.stopped }

// Run calls Advance until nothing is waiting.
func (x *Executor) Run() {
	for x.Busy() {
		x.Advance()
	}
}

// Next returns the actions that the next Advance carries out together; none: it passes an event to the node.
func (x *Executor) Next() []node.Action { return x.actions[:batch(x.actions)] }

// Advance does one thing: it carries out the next actions or, if there are none, passes the next event to the node. The simulators
// freeze or kill the process between two calls. The Executor has to be Busy.
func (x *Executor) Advance() {
	x.Clock.Beat()
	next := x.Next()
	if len(next) == 0 {
		ev := x.events[0]
		x.events = x.events[1:]
		x.decide(ev)
		return
	}
	x.actions = x.actions[len(next):]
	x.do(next)
	if len(x.actions) == 0 && x.unblocked {
		x.unblocked = false
		x.reconfigureAgain()
	}
}

// decide passes an event to the node.
func (x *Executor) decide(ev node.Event) {
	if x.Claims.isOutdated(ev) {
		return
	}
	ev = Unmarked(ev)
	if t, is := ev.(node.Tracked); is {
		x.trackers[t.Tracker] = t.Value
	}
	// A group must not get its new settings earlier than the node: until then the node does not know its new addresses, and would
	// not leave out those that another node has.
	if _, is := ev.(node.Reconfigure); is {
		if x.Claims.resume() || x.reloaded {
			x.reloaded = false
			for _, f := range x.Followers {
				f.Reload()
			}
		}
		ev = x.Claims.reconfigure()
	}
	actions := x.Node.Step(x.Clock.Wake(), ev)
	x.actions = order(actions)
	if n, is := x.Node.(*node.Node); is {
		node.Recycle(n, actions)
	}
	x.recordAll()
}

// do carries out one action, or several of a kind that is batched.
func (x *Executor) do(actions []node.Action) {
	switch a := actions[0].(type) {
	case node.ArmGate:
		x.arm(as[node.ArmGate](actions))
	case node.AddAddresses:
		x.hold(as[node.AddAddresses](actions))
	case node.ProbeAddresses:
		x.Effects.Probe(as[node.ProbeAddresses](actions))
	case node.ShutGate:
		if !a.Forced {
			x.part(x.Claims.Claim(a.Claim))
		}
		x.shut(x.Claims.Claim(a.Claim))
	case node.RemoveAddresses:
		x.release(x.Claims.Claim(a.Claim))
	case node.Begin:
		scope := x.Claims.begin(a)
		for _, f := range x.Followers {
			f.Begin(scope)
		}
	case node.End:
		scope := x.Claims.end(a)
		for _, f := range x.Followers {
			f.End(scope)
		}
		x.unblocked = x.unblocked || x.Claims.waiting
	case node.Moved:
		x.Claims.moved(a)
		x.unblocked = x.unblocked || x.Claims.Reloading()
	case node.StartGuards:
		x.start(a)
	case node.StopGuards:
		x.Services.Stop(a)
	case node.HurryGuards:
		x.Services.Hurry(a)
	case node.Rejoin:
		x.Services.Rejoin(a)
	default:
		x.stopped = x.stopped || is[node.Stopped](a)
		if result := x.Effects.Do(a); result != nil {
			x.Post(result)
		}
	}
}

// Reload makes these the present settings, and queues them for the node. Claims that they change are released with their old
// ones. moves is the result of [node.Moves]. The Executor must not be Busy.
func (x *Executor) Reload(next *settings.Settings, moves []node.Move) {
	x.Claims.reload(next, moves)
	before := x.trackers
	x.trackers = map[node.Tracker]int{}
	for _, t := range next.Trackers {
		if value, known := before[t.Tracker]; known {
			x.trackers[t.Tracker] = value
		}
	}
	x.reloaded = true
	x.Post(node.Reconfigure{})
}

// reconfigureAgain begins the claims that need not wait any more. The node has forgotten the values of trackers that only they use,
// and trackers report nothing but changes.
func (x *Executor) reconfigureAgain() {
	byName := func(a, b node.Tracker) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) }
	for _, t := range slices.SortedFunc(maps.Keys(x.trackers), byName) {
		x.Post(node.Tracked{Tracker: t, Value: x.trackers[t]})
	}
	x.Post(node.Reconfigure{})
}
