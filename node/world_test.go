package node

import (
	"cmp"
	"container/heap"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// testStart is when every story begins. No instant may be the zero time.
var testStart = time.Unix(1000, 0).UTC()

// world is everything around the node under test, in virtual time: the daemon that carries out its actions, a
// witness, and simple peers that report what they are told to.
type world struct {
	hurry   func() // ends the last stop of guarded services, unless it has ended
	cfg     setup
	node    *Node
	now     time.Time
	queue   worldQueue
	order   int
	store   *store
	up      bool // the witness answers
	peers   map[string]*peerSim
	fails   map[string]string        // effect -> its error
	slow    map[string]time.Duration // effect -> how long it takes
	rules   rules
	names   time.Duration // the interval that adverts name; 0: the configured one
	trace   func(string)  // gets each action in words
	proxy   bool          // that device answers for every address
	station string        // MAC address of another device that has the first address
	timeout time.Duration // of the watchdog
	early   time.Duration // its pretimeout
	petted  time.Time
	atOnce  int           // number of ticks at the present instant
	spent   time.Duration // real time that the node's steps took
	turn    time.Duration // the shortest time between two ticks, as in the daemon
	ticked  time.Time
	problem string

	published func(arbiter.Report) // gets each of the node's reports; may be nil
}

// peerSim is another node: its reports and answers, its adverts, and its lease.
type peerSim struct {
	keeps bool // it refuses handovers

	name     string
	addr     netip.Addr
	reports  bool
	goesBy   string // if it uses another list of members than the node; empty: the same
	sees     uint64 // the etcd cluster that it uses; 0: the present one
	answers  bool   // it answers requests although it sends no reports
	report   arbiter.Report
	via      string
	promises string        // how it answers a request for a promise: yes, no or nothing
	voted    arbiter.Token // the highest token that it has voted for
	takes    bool          // it says of every claim that it is about to take it
	priority uint8         // of its adverts; 0: none are sent
	lease    *witness.Lease
	leasing  bool // it renews its lease
}

func newWorld(cfg setup) (*world, error) {
	cfg = agreed(cfg)
	w := &world{
		cfg: cfg, now: testStart, store: &store{id: 7, revision: 1}, up: true, peers: map[string]*peerSim{},
		fails: map[string]string{}, slow: map[string]time.Duration{}, trace: func(string) {},
	}
	w.store.wipe(7)
	if !cfg.fresh {
		cfg.Before = cfg.Incarnation - 1
		w.store.members = witness.Versioned[arbiter.Members]{Version: 1, Record: cfg.Enrolled.Members}
	}
	w.rules.init(cfg)
	var err error
	if w.node, err = newNode(cfg.Config, cfg.Restored, cfg.source); err != nil {
		return nil, err
	}
	for i, name := range slices.Concat(w.node.peers.nodes, w.node.peers.witnesses) {
		p := &peerSim{
			name: name, addr: netip.AddrFrom4([4]byte{10, 0, 0, byte(12 + i)}), promises: "yes",
			report: arbiter.Report{Node: name, Incarnation: 1, Mode: cfg.Mode, Format: format.Current, Witness: slices.Contains(w.node.peers.witnesses, name)},
		}
		if cfg.Mode == arbiter.ModeLease && !p.report.Witness {
			p.lease = witness.NewLease(witness.Config{Node: name, Incarnation: 1, Timing: cfg.Timing})
		}
		w.peers[name] = p
	}
	return w, nil
}

func (w *world) after(wait time.Duration, do func()) {
	w.order++
	heap.Push(&w.queue, worldItem{w.now.Add(wait), w.order, do})
}

// run lets time pass until to, with a Tick at each of the node's deadlines.
func (w *world) run(to time.Time) {
	for w.problem == "" {
		next := to
		if len(w.queue) > 0 && w.queue[0].at.Before(next) {
			next = w.queue[0].at
		}
		wake := w.node.Deadline()
		if soonest := w.ticked.Add(w.turn); w.turn > 0 && !wake.IsZero() && wake.Before(soonest) {
			wake = soonest
		}
		if !wake.IsZero() && !wake.After(next) && !wake.After(to) {
			w.pass(wake)
			w.ticked = w.now
			w.step(Tick{})
			continue
		}
		if len(w.queue) > 0 && !w.queue[0].at.After(to) {
			it := heap.Pop(&w.queue).(worldItem)
			w.pass(it.at)
			it.do()
			continue
		}
		w.pass(to)
		return
	}
}

// spinLimit is how many ticks in a row may ask for another tick at the same instant.
const spinLimit = 3

// pass moves the clock forward.
func (w *world) pass(to time.Time) {
	if to.After(w.now) {
		w.now, w.atOnce = to, 0
		return
	}
	if w.atOnce++; w.atOnce > 200+10*len(w.cfg.Claims) {
		w.problem = fmt.Sprintf("at %.3f no time passes any more", seconds(w.now))
	}
}

// step gives the node an event, and then the results that come at once.
func (w *world) step(ev Event) {
	queue := []Event{ev}
	for len(queue) > 0 && w.problem == "" {
		ev, queue = queue[0], queue[1:]
		w.rules.event(ev)
		began := time.Now()
		actions := w.node.Step(w.now, ev)
		w.spent += time.Since(began)
		for _, a := range actions {
			if wrong := w.rules.action(w.now, a); wrong != "" {
				w.problem = fmt.Sprintf("at %.3f %s: %T%+v", seconds(w.now), wrong, a, a)
			}
			w.trace(w.describe(a))
			if result := w.do(a); result != nil {
				queue = append(queue, result)
			}
		}
	}
	if wrong := w.rules.spins(w.now, ev, w.node.Deadline()); wrong != "" && w.problem == "" {
		w.problem = fmt.Sprintf("at %.3f %s", seconds(w.now), wrong)
	}
}

// failed returns the error that an effect has at present; nil: it succeeds.
func (w *world) failed(effect string) error {
	if text := w.fails[effect]; text != "" {
		return errors.New(text)
	}
	return nil
}

// later schedules an event for when the effect has ended.
func (w *world) later(effect string, usual time.Duration, ev Event) {
	if d, ok := w.slow[effect]; ok {
		usual = d
	}
	w.after(usual, func() { w.step(ev) })
}

// do carries out an action, and returns its result if it comes at once.
func (w *world) do(a Action) Event {
	switch a := a.(type) {
	case StoreToken:
		w.later("store", time.Millisecond, TokenStored{Claim: a.Claim, Token: a.Token, Bind: a.Bind, Err: w.failed("store")})
	case StoreMembers:
		w.later("store", time.Millisecond, MembersStored{Enrolled: a.Enrolled, Err: w.failed("store")})
	case StoreLeft:
		w.later("store", time.Millisecond, LeftStored{Err: w.failed("store")})
	case AddAddresses:
		return AddressesDone{Claim: a.Claim, On: true, Err: w.failed("add")}
	case RemoveAddresses:
		return AddressesDone{Claim: a.Claim, Err: w.failed("remove")}
	case StartGuards:
		w.later("start", 20*time.Millisecond, GuardsDone{Claim: a.Claim, Always: a.Always, On: true, Err: w.failed("start"), Unseen: w.fails["seeing"]})
	case StopGuards:
		done := GuardsDone{Claim: a.Claim, Always: a.Always, Err: w.failed("stop")}
		w.hurry = sync.OnceFunc(func() { w.step(done) })
		w.after(cmp.Or(w.slow["stop"], 50*time.Millisecond), w.hurry)
	case HurryGuards:
		w.after(50*time.Millisecond, w.hurry)
	case AskPower:
		w.later("agent", 300*time.Millisecond, PeerPower{Peer: a.Peer, Off: w.failed("agent") == nil})
	case AskReference:
		w.later("reference", 5*time.Millisecond, ReferenceDone{Answers: w.failed("reference") == nil})
	case ProbeAddresses:
		probed := AddressesProbed{Claim: a.Claim}
		if w.station != "" {
			probed.Proxied = a.Proxies && w.proxy
			probed.Answers = append(probed.Answers, sighting(a.Claim, w.station).Station)
			if p := w.peers[w.station]; p != nil && slices.Contains(a.Members, w.node.peers.by[w.station].addr) {
				probed.Members = append(probed.Members, w.node.peers.by[w.station].addr)
			}
		}
		w.later("probe", 400*time.Millisecond, probed)
	case Question:
		w.question(a.Request)
	case AskWitness:
		w.askWitness(a.Operation)
	case ShootPeer:
		w.later("agent", 2*time.Second, PeerShot{Peer: a.Peer, Err: w.failed("agent")})
	case OpenWatchdog:
		if err := w.failed("watchdog"); err != nil {
			return WatchdogDone{Err: err}
		}
		w.timeout = max(a.Timeout, w.slow["watchdog"])
		w.pet()
		return WatchdogDone{Timeout: w.timeout, Pretimeout: w.early}
	case PetWatchdog:
		if err := w.failed("pet"); err != nil {
			return WatchdogDone{Petted: true, Timeout: w.timeout, Pretimeout: w.early, Err: err}
		}
		w.pet()
	case Stopped:
		if w.node.Clear() {
			w.petted = time.Time{} // it is stopped
		}
	case Publish:
		if w.published != nil {
			w.published(a.Report)
		}
	case StoreChecks, StoreTrial, RunCheck, StoreStandby, StoreWitness, WriteFencing:
	case Begin, End, Moved, StoreRuns, Rejoin, UseMembers, SendAdvert, ArmGate, ShutGate, Announce, Notify, Reply, Respond, Tell:
	}
	return nil
}

// pet restarts the watchdog's countdown.
func (w *world) pet() {
	at := w.now
	w.petted = at
	bark := func(after time.Duration, what string) {
		w.after(after, func() {
			if w.petted.Equal(at) {
				w.trace(what)
			}
		})
	}
	if bark(w.timeout, "THE WATCHDOG RESETS THIS MACHINE"); w.early > 0 {
		bark(w.timeout-w.early, "THE WATCHDOG MAKES THE KERNEL PANIC")
	}
}

// sighting returns the event that another device uses the first address of VI_1.
func sighting(claim, mac string) AddressSeen {
	seen := AddressSeen{Claim: claim}
	seen.Station.MAC, seen.Station.Address = mac, testInstance("VI_1", 51).VRRP.Addresses[0]
	return seen
}

// question lets a peer answer after a moment.
func (w *world) question(r arbiter.Request) {
	p := w.peers[r.To]
	if p == nil || !p.reports && !p.answers {
		return
	}
	a := arbiter.Answer{ID: r.ID, From: p.name, To: r.From, Claim: r.Claim}
	cr, _ := p.report.Claim(r.Claim)
	switch r.Kind {
	case arbiter.RequestMembers:
		return // not a member there
	case arbiter.RequestHolds:
		a.Yes, a.Token, a.Guards = cr.Holds, cr.Token, cr.Guards
		a.Takes = p.takes
	case arbiter.RequestPromise:
		if p.promises == "nothing" {
			return
		}
		a.Token = p.voted
		if a.Yes, a.Bind = p.promises == "yes", r.Bind; !a.Yes {
			a.Why = "this node holds the VIP"
		}
	case arbiter.RequestHandover, arbiter.RequestReleased:
		a.Yes = r.Kind == arbiter.RequestReleased || !p.keeps
	}
	w.after(time.Millisecond, func() {
		if p.leasing && r.Kind == arbiter.RequestHolds {
			a.Token = max(a.Token, w.store.claims[r.Claim].Record.Token) // a peer that watches the witness can see a take before the node that made it
		}
		w.step(PeerAnswered{Answer: a, Path: arbiter.Path{Via: p.via}})
	})
}

func (w *world) askWitness(op witness.Operation) {
	if !w.up {
		w.after(op.Timeout, func() { w.step(WitnessDone{ID: op.ID, Err: errors.New("no answer")}) })
		return
	}
	w.after(time.Millisecond, func() {
		out := w.store.do(op.Swap)
		w.watch()
		w.after(max(time.Millisecond, w.slow["witness"]), func() { w.step(WitnessDone{ID: op.ID, Outcome: out}) })
	})
}

// watch sends a change at the witness to everybody who watches it.
func (w *world) watch() {
	if w.cfg.Mode != arbiter.ModeLease || !w.up {
		return
	}
	o := w.store.observe()
	w.after(time.Millisecond+w.slow["watch"], func() { w.step(WitnessSeen{Observation: o}) })
	for _, name := range slices.Sorted(maps.Keys(w.peers)) {
		if p := w.peers[name]; p.leasing {
			p.lease.Observe(w.now, o)
			p.lease.Trust(w.now)
			w.serve(p)
		}
	}
}

// serve lets a peer's lease send what is due.
func (w *world) serve(p *peerSim) {
	if !p.leasing {
		return
	}
	if op, due := p.lease.Poll(w.now); due && w.up {
		w.after(time.Millisecond, func() {
			p.lease.Done(w.now, op.ID, w.store.do(op.Swap), nil, false)
			p.lease.Trust(w.now)
			w.watch()
			w.serve(p)
		})
		return
	} else if due {
		w.after(op.Timeout, func() {
			p.lease.Done(w.now, op.ID, witness.Outcome{}, errors.New("no answer"), false)
			w.serve(p)
		})
		return
	}
	if at := p.lease.Deadline(w.now); !at.IsZero() {
		w.after(max(at.Sub(w.now), time.Millisecond), func() { w.serve(p) })
	}
}

// say starts a peer's reports, one each 200 ms.
func (w *world) say(p *peerSim) {
	if p.reports {
		w.tell(p)
		return
	}
	p.reports = true
	var again func()
	again = func() {
		if p.reports {
			w.tell(p)
			w.after(reportEvery, again)
		}
	}
	again()
}

func (w *world) tell(p *peerSim) {
	p.report.Seq++
	r := p.report
	members, digest := w.node.keeper.Members()
	r.Epoch, r.Members = members.Epoch, cmp.Or(p.goesBy, digest)
	if w.cfg.Mode == arbiter.ModeLease && !r.Witness {
		r.Store = cmp.Or(p.sees, w.store.id)
	}
	r.Claims = slices.Clone(r.Claims)
	w.step(PeerReport{Report: r, Path: arbiter.Path{Via: p.via}})
}

// claim returns a peer's report of a claim, to be changed.
func (p *peerSim) claim(name string) *arbiter.ClaimReport {
	for i := range p.report.Claims {
		if p.report.Claims[i].Claim == name {
			return &p.report.Claims[i]
		}
	}
	p.report.Claims = append(p.report.Claims, arbiter.ClaimReport{
		Claim: name, State: vrrp.StateBackup.String(), Priority: 140, Address: p.addr.String(),
	})
	return &p.report.Claims[len(p.report.Claims)-1]
}

// advertise sends a peer's adverts for all instances of the node, now and at intervals.
func (w *world) advertise(p *peerSim, priority uint8) {
	running := p.priority != 0
	p.priority = priority
	if running {
		return
	}
	var again func()
	again = func() {
		if p.priority != 0 {
			w.hear(p, p.priority)
			w.after(w.cfg.Claims[0].Instances[0].VRRP.AdvertInterval, again)
		}
	}
	again()
}

// hear delivers one advert of a peer to each instance.
func (w *world) hear(p *peerSim, priority uint8) {
	for _, in := range w.node.instances() {
		w.step(Advert{Instance: in.name(), Source: p.addr, Packet: vrrp.Packet{
			Version: in.cfg.VRRP.Version, VRID: in.cfg.VRRP.VRID, Priority: priority,
			AdvertInterval: cmp.Or(w.names, in.cfg.VRRP.AdvertInterval), Addresses: in.cfg.VRRP.Addresses,
		}})
	}
}

// store is an etcd, as far as package witness can see.
type store struct {
	id       uint64
	revision int64
	members  witness.Versioned[arbiter.Members]
	nodes    map[string]witness.Versioned[witness.NodeRecord]
	claims   map[string]witness.Versioned[witness.ClaimRecord]
	shown    map[string]witness.Versioned[witness.ClaimRecord] // a copy that observations share until the claims change
}

func (s *store) wipe(id uint64) {
	s.id, s.revision, s.members = id, 1, witness.Versioned[arbiter.Members]{}
	s.nodes = map[string]witness.Versioned[witness.NodeRecord]{}
	s.claims = map[string]witness.Versioned[witness.ClaimRecord]{}
}

func (s *store) do(swap witness.Swap) witness.Outcome {
	done := swap.IfMembers == nil || *swap.IfMembers == s.members.Version
	for name, version := range swap.IfNodes {
		done = done && s.nodes[name].Version == version
	}
	for name, version := range swap.IfClaims {
		done = done && s.claims[name].Version == version
	}
	if done && swap.Writes() {
		s.revision++
		if swap.Members != nil {
			s.members = witness.Versioned[arbiter.Members]{Version: s.revision, Record: *swap.Members}
		}
		for _, r := range swap.Nodes {
			s.nodes[r.Node] = witness.Versioned[witness.NodeRecord]{Version: s.revision, Record: r}
		}
		for _, r := range swap.Claims {
			s.claims[r.Claim] = witness.Versioned[witness.ClaimRecord]{Version: s.revision, Record: r}
		}
	}
	return witness.Outcome{Done: done, Observation: s.observe()}
}

func (s *store) put(r witness.ClaimRecord) {
	s.revision++
	s.claims[r.Claim] = witness.Versioned[witness.ClaimRecord]{Version: s.revision, Record: r}
}

func (s *store) observe() witness.Observation {
	if !maps.Equal(s.claims, s.shown) {
		s.shown = maps.Clone(s.claims)
	}
	return witness.Observation{ClusterID: s.id, Revision: s.revision, Complete: true, Members: s.members, Nodes: maps.Clone(s.nodes), Claims: s.shown}
}

// describe returns an action in words, or nothing if readers do not need it. The switch has every action on purpose.
func (w *world) describe(a Action) string {
	until := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return fmt.Sprintf(" until %.3f", seconds(t))
	}
	switch a := a.(type) {
	case Begin:
		return strings.TrimSpace(a.Claim + ": begin " + a.Instance)
	case End:
		return strings.TrimSpace(a.Claim + ": end " + a.Instance)
	case Moved:
		return fmt.Sprintf("%s: moved: %t", a.Instance, a.Done)
	case SendAdvert:
		return fmt.Sprintf("%s: advert, priority %d", a.Instance, a.Packet.Priority)
	case StoreToken:
		return fmt.Sprintf("%s: store token %d", a.Claim, a.Token)
	case StoreLeft:
		text := fmt.Sprintf("store that this node left: %t", a.Left)
		for _, m := range a.Owed {
			text += " " + m.Name
		}
		return text
	case StoreMembers:
		return "store the members, " + a.Enrolled.Members.String()
	case UseMembers:
		return "go by " + a.Members.String()
	case StoreWitness:
		return "" // every story would begin with it
	case RunCheck:
		return "check " + targetOf(a.Run.Check)
	case StoreTrial:
		return ""
	case StoreChecks:
		return fmt.Sprint("store checks: ", a.Common)
	case StoreStandby:
		return fmt.Sprintf("store standby: %t", a.On)
	case OpenWatchdog:
		return fmt.Sprintf("open the watchdog for %v", a.Timeout)
	case PetWatchdog:
		return "pet the watchdog" + until(a.By)
	case ArmGate:
		return a.Claim + ": arm gate" + until(a.Until)
	case ShutGate:
		return a.Claim + ": shut gate"
	case AddAddresses:
		if len(a.Without) > 0 {
			return fmt.Sprintf("%s: addresses on, without %v%s", a.Claim, a.Without, until(a.Until))
		}
		return a.Claim + ": addresses on" + until(a.Until)
	case RemoveAddresses:
		return a.Claim + ": addresses off"
	case Announce:
		return fmt.Sprintf("%s: announce %d", a.Instance, a.Count)
	case StartGuards:
		return fmt.Sprintf("%s: start guards%s, token %d", a.Claim, always(a.Always), a.Token)
	case StopGuards:
		return fmt.Sprintf("%s: %s guards%s", a.Claim, map[bool]string{false: "stop", true: "kill"}[a.Kill], always(a.Always))
	case Notify:
		kind := "instance"
		if a.Group {
			kind = "group"
		}
		return fmt.Sprintf("%s: notify %s %s, priority %d, token %d", a.Name, kind, a.State, a.Priority, a.Token)
	case Publish:
		return describeReport(a.Report)
	case Question:
		return describeRequest(a.Request)
	case Reply:
		return strings.TrimSpace(fmt.Sprintf("%s: answer %s: %t %s", a.Answer.Claim, a.Answer.To, a.Answer.Yes, a.Answer.Why))
	case Respond:
		if a.Err != nil {
			return "refuse: " + a.Err.Error()
		}
		return "respond: " + a.Text
	case HurryGuards:
		return fmt.Sprintf("%s: kill the guards%s that are stopping; all: %t", a.Claim, always(a.Always), a.All)
	case AskPower:
		return "ask the agents whether " + a.Peer + " is off"
	case ShootPeer:
		return "switch " + a.Peer + " off"
	case WriteFencing:
		return describeFencing(a.Record)
	case AskReference:
		return "ask the reference"
	case ProbeAddresses:
		return a.Claim + ": ask the link who has its addresses"
	case AskWitness:
		return w.describeSwap(a.Operation.Swap)
	case Tell:
		what := a.Claim
		if what != "" {
			what += ": "
		}
		return fmt.Sprintf("%s%s %s (%s)", what, [...]string{"debug", "info", "WARNING"}[a.Level], a.Text, a.Why)
	case Stopped:
		return "stopped"
	}
	panic(fmt.Sprintf("unknown action %T", a))
}

func always(is bool) string {
	if is {
		return " (always)"
	}
	return ""
}

func describeReport(r arbiter.Report) string {
	var parts []string
	for _, c := range r.Claims {
		part := fmt.Sprintf("%s %s token %d", c.Claim, c.State, c.Token)
		if c.Holds {
			part += ", holds"
		}
		if c.Guards {
			part += ", guards"
		}
		if c.Stopping {
			part += ", stopping"
		}
		if c.Barred != "" {
			part += ", barred"
		}
		parts = append(parts, part)
	}
	text := said + strings.Join(parts, "; ")
	if r.Leaving {
		text += "; leaving"
	}
	if r.Left {
		text += " for good"
	}
	return text
}

func describeRequest(r arbiter.Request) string {
	text := fmt.Sprintf("%s: ask %s ", r.Claim, r.To)
	switch r.Kind {
	case arbiter.RequestHolds:
		return text + "whether it holds it"
	case arbiter.RequestPromise:
		return text + "for a promise"
	case arbiter.RequestHandover:
		return text + "to hand over"
	case arbiter.RequestReleased:
		text = fmt.Sprintf("%s: tell %s that it is released for %q", r.Claim, r.To, r.For)
		if r.Unsettled {
			text += ", unsettled"
		}
		return text
	case arbiter.RequestMembers:
	}
	return text + fmt.Sprint(r.Kind)
}

func unsettled(c witness.ClaimRecord) string {
	if c.Unsettled {
		return ", unsettled"
	}
	return ""
}

// describeSwap returns nothing for plain renewals.
func (w *world) describeSwap(s witness.Swap) string {
	var parts []string
	for _, c := range s.Claims {
		switch has := w.store.claims[c.Claim].Record; {
		case !c.Released && has.Holder == c.Holder && has.Token == c.Token && !has.Released:
			parts = append(parts, fmt.Sprintf("%s has %s", c.Claim, c.Has))
		case !c.Released:
			parts = append(parts, fmt.Sprintf("take %s, token %d", c.Claim, c.Token))
		case c.To == "":
			parts = append(parts, "release "+c.Claim+unsettled(c))
		default:
			parts = append(parts, fmt.Sprintf("release %s to %s%s", c.Claim, c.To, unsettled(c)))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return "ask the witness: " + strings.Join(parts, "; ")
}

func seconds(t time.Time) float64 { return t.Sub(testStart).Seconds() }

type worldItem struct {
	at    time.Time
	order int
	do    func()
}

// worldQueue is a heap of future events.
type worldQueue []worldItem

func (q worldQueue) Len() int { return len(q) }
func (q worldQueue) Less(i, j int) bool {
	return q[i].at.Before(q[j].at) || q[i].at.Equal(q[j].at) && q[i].order < q[j].order
}
func (q worldQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *worldQueue) Push(x any)   { *q = append(*q, x.(worldItem)) }
func (q *worldQueue) Pop() any {
	old := *q
	it := old[len(old)-1]
	*q = old[:len(old)-1]
	return it
}

// describeFencing returns the record of a fencing in words: its cause and result, the steps with their times in
// milliseconds, and how it was cleared.
func describeFencing(r fencing.Record) string {
	text := fmt.Sprintf("%s: ledger: %s, token %d, %s", r.Claim, r.Cause, r.Token, r.Result)
	for _, s := range r.Actions {
		text += fmt.Sprintf("; %s %d", s.What, s.AtMS)
		if s.Error != "" {
			text += " FAILED"
		}
	}
	if r.To != "" {
		text += "; in favour of " + r.To
	}
	if r.Cleared != nil {
		text += fmt.Sprintf("; cleared by %s at %d", r.Cleared.By, r.Cleared.AtMS)
	}
	return text
}
