package executor

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/node"
)

// This file has the Executor's loop, and the interfaces that the loop calls. The loop passes one event to the node, carries out the actions
// that the node returns, and then goes on to the next event.

// Config holds the node that an Executor drives, and the interfaces through which the Executor reaches the host.
type Config struct {
	Node    Node
	Claims  *Claims
	Clock   Clock
	Gate    Gate // nil if the mode has no deadlines, or if only the lifetimes of the addresses enforce them
	Placer  Placer
	Journal Journal
	// Before and After are the resources that a claim has besides its addresses. The executor acquires those in Before, then the addresses,
	// and then those in After. It releases all of them in the reverse order.
	Before, After []Resource
	Services      Services
	Followers     []Follower
	Effects       Effects
	Log           *slog.Logger
}

// Node makes the decisions. It is a [node.Node], or a wrapper that observes one.
type Node interface {
	Step(now time.Time, ev node.Event) []node.Action
}

// Clock reads the boot clock. Any amount of time may pass between two readings, because the process may be frozen, or the machine
// suspended.
type Clock interface {
	Now() time.Time
	// Wake is like Now, but first repairs the effects of a freeze or a suspension. For example, the gate's timeouts stand still while the
	// machine is suspended, and have to be corrected. The executor calls Wake before each decision of the node.
	Wake() time.Time
	// Beat shows the supervisor that this process is making progress. The executor calls it between effects, because the supervisor would
	// otherwise mistake a long series of slow effects for a hang, and kill the process.
	Beat()
}

// Effects carries out the actions that neither add nor remove anything of a claim, such as sending a message, storing a token or running a
// script. Its methods must not block.
type Effects interface {
	// Do carries out an action, and returns its result if that is known at once. Otherwise it returns nil, and any result arrives later as
	// an event for the daemon's loop.
	Do(a node.Action) node.Event
	// Probe sends the ARP probes of many claims together.
	Probe(all []node.ProbeAddresses)
}

// Follower maintains something for each claim or instance, whether or not this node holds it. Examples are the sockets for adverts, the
// interfaces with a virtual MAC, and the drivers of guarded services.
type Follower interface {
	// Begin is called when a claim or an instance begins to run, at the start of the daemon or after a reload.
	Begin(s Scope)
	// End is called when a claim or an instance has ended. [Claims] has already forgotten its old settings, so use those in s.
	End(s Scope)
	// Reload is called when the settings of running claims may have changed.
	Reload()
}

// Executor feeds events to a node one at a time, and carries out all actions of one event before it passes on the next. Only one goroutine
// may use it.
type Executor struct {
	Config
	resources []Resource           // in the order in which they are acquired
	events    []node.Event         // queued for the node
	actions   []node.Action        // the actions of the last event that have not been carried out yet
	trackers  map[node.Tracker]int // the last result of each tracked script, file and so on; see reconfigureAgain
	reloaded  bool                 // the followers have not been told of the last reload yet
	unblocked bool                 // one of the current actions may have ended the wait of a claim; see reload.go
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

// Next returns the actions that the next Advance will carry out together. If it returns none, Advance will pass an event to the node.
func (x *Executor) Next() []node.Action { return x.actions[:batch(x.actions)] }

// Advance takes a single step: it carries out the next batch of actions or, if there is none, passes the next event to the node. The steps
// are separate so that the simulators can freeze or kill the process between any two of them. Call Advance only if Busy returns true.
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

// decide passes an event to the node, and queues the actions that the node returns.
func (x *Executor) decide(ev node.Event) {
	if x.Claims.isOutdated(ev) {
		return
	}
	ev = Unmarked(ev)
	if t, is := ev.(node.Tracked); is {
		x.trackers[t.Tracker] = t.Value
	}
	// Reconfigure tells the node which claims to run. The event is queued empty, and is filled in only now. A sync group that has been
	// waiting since a reload gets its new settings here too, in the same step in which the node learns of them. If the group got them
	// earlier, the executor could add the group's new addresses before the node had checked whether another node has them.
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
		node.Recycle(n, actions) // order has made a copy, so the node may reuse the slice
	}
	x.recordAll()
}

// do carries out one action, or a batch of actions of the same type.
func (x *Executor) do(actions []node.Action) {
	switch a := actions[0].(type) {
	case node.ArmGate:
		x.arm(as[node.ArmGate](actions))
	case node.AddAddresses:
		x.hold(as[node.AddAddresses](actions))
	case node.ProbeAddresses:
		x.Effects.Probe(as[node.ProbeAddresses](actions))
	case node.ShutGate:
		if !a.Forced { // in a forced release, another node may have the VIPs already, so nothing may be sent from them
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

// Reload switches to the settings in next, and queues an event that tells the node. A claim that cannot continue with the new settings
// keeps its old ones until the node has released it. moves is the result of [node.Moves]: the instances that can stay master on their way
// to another claim. Call Reload only if Busy returns false.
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

// reconfigureAgain tells the node of the claims that have been waiting since a reload, and may now be able to begin.
//
// It first repeats the last value of every tracker. The node has forgotten the values of trackers that only the waiting claims use, and a
// tracker reports only changes. Without the repetition, such a claim could wait forever for the first result of its tracker.
func (x *Executor) reconfigureAgain() {
	byName := func(a, b node.Tracker) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) }
	for _, t := range slices.SortedFunc(maps.Keys(x.trackers), byName) {
		x.Post(node.Tracked{Tracker: t, Value: x.trackers[t]})
	}
	x.Post(node.Reconfigure{})
}
