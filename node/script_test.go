package node

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/internal/testing/golden"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/node/permission/grant"
	"github.com/solovip/solovip/node/wording"
	"github.com/solovip/solovip/status"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/witness"
)

// TestScripts plays the stories in testdata/*.txt; see package golden. A trace has everything that node n1 did, each
// line with the time in seconds since the story began. What repeats unchanged within a step is shown once. Plain
// renewals at the witness are not shown, and the node's sentences are shown by their codes. The commands:
//
//	node KEY=VALUE...          a new node n1; see setting
//	start | stop | run D       run lets time pass, with a tick at each deadline
//	freeze D                   time passes without the node being called
//	peer NAME KEY=VALUE...     what that peer reports in the mesh from now on; see peer
//	advert NAME PRIORITY       the peer sends adverts from now on; 0: one last advert of priority 0; off: just stops;
//	                           with a duration after the priority: a single one, which names that interval
//	lease NAME WORD [CLAIM]    the peer's lease: on, off, take CLAIM [THING...], settle CLAIM, release CLAIM [TO], knows EPOCH
//	                           (of the members)
//	ask NAME WORD CLAIM [N]    the peer sends n1 a request: holds, promise, handover (with priority N), released
//	                           (with token N; a name after it: in favour of that node), unsettled, ordered,
//	                           members (for any claim)
//	witness up | down | wipe | another     wipe: it has lost its data; another: it is an empty one of another etcd cluster
//	record CLAIM HOLDER TOKEN [GUARD]  changes the claim's record at the witness to that, unreleased; GUARD: guard limit
//	unknown [hangs]            the driver cannot tell whether the guarded services run
//	ended [always]             a guarded service has ended by itself
//	mended [always]            an operator has started it again
//	fail | slow | works EFFECT [TEXT | D]   store, add, remove, start, stop, reference, watchdog
//	                           agent (fail: it does not show the node off), seeing (fail: these guards are blind)
//	                           (slow: its shortest timeout), pet; slow witness: replies come that much later than the watch;
//	                           slow watch: the watch comes that much later than usual
//	pretimeout D               the watchdog warns the kernel that long before the reset
//	script NAME up | down, link NAME up | down
//	station [MAC [proxy]]      from now on that device (or none) answers probes; proxy: for every address
//	seen CLAIM                 that device uses an address of the claim without being asked
//	reload KEY=VALUE...        with other settings; `reload without NAME` removes a claim
//	handover CLAIM [TO], standby on | off, trust-witness   commands of an operator
//	take CLAIM [NAME...] [--forged]   the same: those members are off
//	pause NAME [D]             the same: guarded services are paused for that long; without D the pause ends
//	member add | remove NAME   the same; member reset [NAME...]: those members are off
//	list NAME...               the members agree on this list at the witness, in a newer epoch; [NAME] still uses an older one
//	fence CLAIM, clear [CLAIM]              commands of an operator
//	events                     what the history has noted since the last time
//	show                       phase, verdict and guards of each claim
func TestScripts(t *testing.T) {
	showCodes(t)
	golden.Play(t, "testdata/*.txt", func() golden.Player { return &scriptRun{} })
}

// showCodes makes each phrase read as its code and its subjects, as in [handing-over VI_1 n2]. So a new wording changes no trace.
func showCodes(t *testing.T) {
	t.Helper()
	for _, entry := range wording.Catalog {
		words := entry.Format
		t.Cleanup(func() { entry.Format = words })
		entry.Format = "[" + entry.Code + strings.Repeat(" %v", entry.Subjects) + "]"
	}
}

type scriptRun struct {
	w     *world
	text  strings.Builder
	shown map[string]bool // in this step
	said  string          // last report, in words
}

// line returns an action in words.
func (s *scriptRun) line(text string) {
	key, _, _ := strings.Cut(text, " until ")
	if strings.HasPrefix(text, said) {
		if text == s.said {
			return
		}
		s.said = text
	}
	if text == "" || s.shown[key] && repeats(key) {
		return
	}
	if s.shown == nil {
		s.shown = map[string]bool{}
	}
	s.shown[key] = true
	if strings.HasSuffix(key, ": shut gate") {
		clear(s.shown) // if it appears again later, that is new
	}
	fmt.Fprintf(&s.text, "%7.3f %s\n", seconds(s.w.now), text)
}

// said returns the beginning of the line about a report to the mesh.
const said = "say in the mesh: "

// repeats reports whether an action is one that is repeated regularly.
func repeats(text string) bool {
	for _, part := range []string{"pet the watchdog", ": advert,", ": arm gate", ": addresses on", ": ask "} {
		if strings.Contains(text, part) {
			return true
		}
	}
	return false
}

// Trace implements golden.Player.
func (s *scriptRun) Trace() string {
	text := s.text.String()
	s.text.Reset()
	s.shown = nil
	return text
}

// Command implements golden.Player.
func (s *scriptRun) Command(line string) error {
	if err := s.command(line); err != nil {
		return err
	}
	if s.w.problem != "" {
		return fmt.Errorf("%s\n%s", s.w.problem, s.text.String())
	}
	return nil
}

func (s *scriptRun) command(line string) error {
	words := strings.Fields(line)
	if words[0] == "node" {
		cfg := defaultConfig()
		if err := settings(&cfg, words[1:]); err != nil {
			return err
		}
		var err error
		if s.w, err = newWorld(cfg); err != nil {
			return err
		}
		s.w.trace = s.line
		return nil
	}
	if s.w == nil {
		return errors.New("no node yet")
	}
	arg := func(i int) string {
		if i < len(words) {
			return words[i]
		}
		return ""
	}
	w := s.w
	switch words[0] {
	case "start":
		w.step(Start{})
	case "stop":
		w.step(Stop{})
	case "run", "freeze":
		d, err := time.ParseDuration(arg(1))
		if err != nil {
			return err
		}
		if words[0] == "freeze" {
			w.now = w.now.Add(d)
			return nil
		}
		w.run(w.now.Add(d))
	case "witness":
		return s.witness(arg(1))
	case "record":
		n, err := strconv.ParseUint(arg(3), 10, 64)
		guard, _ := time.ParseDuration(arg(4))
		w.store.put(witness.ClaimRecord{Claim: arg(1), Holder: arg(2), Incarnation: 1, Token: arbiter.Token(n), GuardMS: guard.Milliseconds()})
		w.watch()
		return err
	case "fail":
		w.fails[arg(1)] = strings.Join(words[2:], " ")
	case "disk": // disk WHY..., or disk works
		var err error
		if why := strings.Join(words[1:], " "); why != "works" {
			err = errors.New(why)
		}
		w.step(StoreTried{err})
	case "slow":
		d, err := time.ParseDuration(arg(2))
		w.slow[arg(1)] = d
		return err
	case "pretimeout":
		d, err := time.ParseDuration(arg(1))
		w.early = d
		return err
	case "works":
		delete(w.fails, arg(1))
		delete(w.slow, arg(1))
	case "unknown":
		w.step(GuardsDone{Claim: w.cfg.Claims[0].Name, Doubt: true, Unknown: true, Hangs: arg(1) == "hangs", Err: errors.New("no answer")})
	case "ended":
		w.step(GuardsDone{Claim: w.cfg.Claims[0].Name, Always: arg(1) == "always", On: true, Err: errors.New("guard web has ended")})
	case "mended":
		w.step(GuardsDone{Claim: w.cfg.Claims[0].Name, Always: arg(1) == "always", On: true})
	case "stray":
		w.step(GuardsDone{Claim: w.cfg.Claims[0].Name, Stray: true})
	case "script":
		w.step(Tracked{Tracker{Script, arg(1)}, Up(arg(2) == "up")})
	case "process":
		w.step(Tracked{Tracker{Process, arg(1)}, Up(arg(2) == "up")})
	case "file": // file NAME NUMBER
		number, err := strconv.Atoi(arg(2))
		if err != nil {
			return err
		}
		w.step(Tracked{Tracker{File, arg(1)}, number})
	case "link":
		w.step(Link{Interface: arg(1), Up: arg(2) == "up"})
	case "hear": // hear INSTANCE PRIORITY: one advert
		priority, err := strconv.ParseUint(arg(2), 10, 8)
		v := w.node.instance(arg(1)).cfg.VRRP
		w.step(Advert{Instance: v.Name, Source: v.Source.Next(), Packet: vrrp.Packet{
			Version: v.Version, VRID: v.VRID, Priority: uint8(priority), AdvertInterval: v.AdvertInterval, Addresses: v.Addresses,
		}})
		return err
	case "speaks": // speaks INSTANCE [ADDRESS]
		source, _ := netip.ParseAddr(arg(2))
		w.step(Speaks{Instance: arg(1), Source: source})
	case "muted": // muted INSTANCE WHY
		w.step(Speaks{Instance: arg(1), Why: strings.Join(words[2:], " ")})
	case "handover":
		w.step(Handover{Claim: arg(1), To: arg(2)})
	case "station":
		w.station, w.proxy = arg(1), arg(2) == "proxy"
	case "seen":
		w.step(sighting(arg(1), w.station))
	case "agents": // agents [PEER:works|broken]...
		w.step(fenceAgentsOf(words[1:]))
	case "fence":
		w.step(FenceNow{Claim: arg(1)})
	case "clear":
		w.step(ClearFence{Claim: arg(1)})
	case "pause": // pause NAME [D]; without D the pause ends
		lasts, _ := time.ParseDuration(arg(2))
		w.step(PauseGuards{Name: arg(1), For: lasts})
	case "take":
		w.step(TakeClaim{Claim: arg(1), Off: words[2:], Forged: slices.Contains(words, "--forged")})
	case "member":
		return s.member(words[1:])
	case "standby":
		w.step(Standby{On: arg(1) == "on"})
	case "trust-witness":
		w.step(TrustWitness{})
	case "list":
		next := w.store.members.Record
		next.Epoch, next.Mode, next.List = next.Epoch+1, w.cfg.Mode, nil
		next.Former, _ = w.store.members.Record.Others("")
		for i, name := range words[1:] {
			m, there := w.cfg.Members.Member(name)
			if !there {
				m = arbiter.Member{Name: name, Address: netip.AddrFrom4([4]byte{10, 0, 0, byte(51 + i)})}
			}
			next.List = append(next.List, m)
		}
		w.store.revision++
		w.store.members = witness.Versioned[arbiter.Members]{Version: w.store.revision, Record: next}
		w.watch()
	case "reload":
		return s.reload(words[1:])
	case "show":
		s.show()
	case "events":
		s.events()
	case "peer", "advert", "lease", "ask":
		p := w.peers[arg(1)]
		if p == nil {
			return errors.New("no such peer")
		}
		return s.peerCommand(p, words[0], words[2:])
	default:
		return errors.New("unknown command")
	}
	return nil
}

// member is an operator's request to change the members.
func (s *scriptRun) member(words []string) error {
	if words[0] == "reset" {
		s.w.step(ChangeMembers{Reset: true, Off: words[1:]})
		return nil
	}
	c := arbiter.Change{Remove: words[1]}
	if words[0] == "add" {
		c = arbiter.Change{Add: arbiter.Member{Name: words[1], Address: netip.MustParseAddr("10.0.0.99")}}
	}
	s.w.step(ChangeMembers{Steps: []arbiter.Change{c}})
	return nil
}

func (s *scriptRun) witness(word string) error {
	w := s.w
	switch word {
	case "up", "down":
		w.up = word == "up"
		w.watch()
	case "wipe":
		w.store.wipe(w.store.id)
	case "another":
		w.store.wipe(w.store.id + 1)
	default:
		return errors.New("unknown state")
	}
	return nil
}

// reload reloads the node with changed settings.
func (s *scriptRun) reload(words []string) error {
	cfg := s.w.cfg
	if len(words) == 2 && words[0] == "without" {
		var kept []ClaimConfig
		for _, c := range cfg.Claims {
			if c.Name != words[1] {
				kept = append(kept, c)
			}
		}
		cfg.Claims = kept
	} else if err := settings(&cfg, words); err != nil {
		return err
	}
	s.w.cfg = cfg
	ev := reload(agreed(cfg))
	for _, m := range Moves(s.w.node, ev.Claims) {
		ev.Moves = append(ev.Moves, m.Instance)
	}
	s.w.step(ev)
	return nil
}

// events shows the events that an operator reads later.
func (s *scriptRun) events() {
	for _, e := range s.w.node.Events(s.w.now) {
		fmt.Fprintf(&s.text, "%7.3f * %s", seconds(e.At), e.What)
		for _, part := range []struct{ name, value string }{{"claim", e.Claim}, {"member", e.Member}, {"former", e.Former}} {
			if part.value != "" {
				fmt.Fprintf(&s.text, " %s=%s", part.name, part.value)
			}
		}
		if e.Token > 0 {
			fmt.Fprintf(&s.text, " token=%d", e.Token)
		}
		if e.GapMS >= 0 {
			fmt.Fprintf(&s.text, " gap=%dms", e.GapMS)
			if e.AtLeast {
				s.text.WriteString(" or longer")
			}
			if e.Lost {
				s.text.WriteString(" lost")
			}
		}
		if e.Why != "" {
			fmt.Fprintf(&s.text, " (%s)", e.Why)
		}
		s.text.WriteByte('\n')
	}
}

func (s *scriptRun) show() {
	for _, name := range s.w.node.claimNames() {
		c := s.w.node.claims[name]
		fmt.Fprintf(&s.text, "%7.3f = %s: %v, %v, %s: %s\n",
			seconds(s.w.now), name, c.phase.is(), c.state(), c.services.Held.State(), c.verdict.Why)
	}
}

func (s *scriptRun) peerCommand(p *peerSim, command string, words []string) error {
	w := s.w
	word, rest := "", []string(nil)
	if len(words) > 0 {
		word, rest = words[0], words[1:]
	}
	claim := ""
	if len(rest) > 0 {
		claim = rest[0]
	}
	switch command {
	case "peer":
		return s.peer(p, words)
	case "advert":
		n, err := strconv.ParseUint(word, 10, 8)
		switch {
		case word == "off":
			p.priority = 0
		case err != nil:
			return err
		case n == 0:
			p.priority = 0
			w.hear(p, 0)
		case len(rest) > 0:
			w.names, err = time.ParseDuration(rest[0])
			w.hear(p, uint8(n))
			w.names = 0
			return err
		default:
			w.advertise(p, uint8(n))
		}
	case "lease":
		switch word {
		case "on":
			p.leasing = true
		case "off":
			p.leasing = false
		case "knows":
			n, err := strconv.ParseUint(claim, 10, 64)
			if err != nil {
				return err
			}
			p.lease.GoBy(s.w.now, n, 0, true)
		case "take":
			p.lease.Has(claim, rest[1:])
			p.lease.Take(claim, 0)
		case "settle": // its guarded services run, so nothing is left of an earlier holder
			p.lease.Settle(claim)
		case "release":
			to := ""
			if len(rest) > 1 {
				to = rest[1]
			}
			p.lease.Release(claim, to)
		default:
			return errors.New("unknown word")
		}
		w.serve(p)
	case "ask":
		kind, ok := map[string]arbiter.RequestKind{
			"holds": arbiter.RequestHolds, "promise": arbiter.RequestPromise, "handover": arbiter.RequestHandover, "released": arbiter.RequestReleased, "unsettled": arbiter.RequestReleased, "ordered": arbiter.RequestReleased,
			"members": arbiter.RequestMembers,
		}[word]
		if !ok {
			return errors.New("unknown question")
		}
		r := arbiter.Request{ID: uint64(w.order) + 1, Kind: kind, Bind: w.cfg.Timing.Wait, From: p.name, To: "n1", Claim: claim, Unsettled: word == "unsettled", Ordered: word == "ordered"}
		m, digest := w.node.keeper.Members()
		r.Epoch, r.Members = m.Epoch, digest
		if c := w.node.claims[claim]; c != nil && kind == arbiter.RequestPromise {
			r.Token = c.permission.Highest() + 1
		}
		if len(rest) > 1 {
			n, err := strconv.ParseUint(rest[1], 10, 8)
			if err != nil {
				return err
			}
			if r.Priority = uint8(n); kind == arbiter.RequestReleased {
				r.Priority, r.Token = 0, arbiter.Token(n)
			}
		}
		if len(rest) > 2 {
			r.For = rest[2]
		}
		w.order++
		w.step(PeerAsked{Request: r})
	}
	return nil
}

// peer sets what a peer reports: mode=MODE; silent; mute (answers requests only); alive, dead (according to the
// mesh); witness; leaving, left; wait=D; via=NAME; promises=yes|no|nothing; voted=TOKEN; takes; list=same|other (the list of
// members that it uses); and about claim=NAME (VI_1): state, holds, held=D (for so long), guards, stopping, token, priority, barred,
// has=ADDRESS.
func (s *scriptRun) peer(p *peerSim, words []string) error {
	name := s.w.cfg.Claims[0].Name
	for _, word := range words {
		key, value, given := strings.Cut(word, "=")
		is := value != "no"
		n, _ := strconv.ParseUint(value, 10, 64)
		switch key {
		case "silent", "mute": // mute: it still answers
			p.reports, p.answers = false, key == "mute"
			return nil
		case "alive", "dead":
			s.w.step(PeerAlive{Name: p.name, Alive: key == "alive"})
			return nil
		case "founding": // it is in its first start and has not heard all members yet
			p.report.Founding = true
		case "strayed": // it says that its file sets another mode than the members have agreed on
			p.report.Problems = []health.Problem{{Kind: health.Members, Level: health.Degraded, Member: p.name, Text: "its file is wrong", Next: "correct it"}}
		case "apart": // it says that this node takes part in another cluster
			p.report.Apart = []string{value}
		case "other": // its address takes part in another mesh
			s.w.step(PeerOther{Name: p.name})
			return nil
		case "older", "newer": // its address sends a packet of a release that cannot talk to this one
			s.w.step(PeerRelease{Name: p.name, Mismatch: status.MismatchOf(key == "newer")})
			return nil
		case "format": // the newest one that it understands
			p.report.Format = format.Version(n)
		case "restarted":
			p.report = arbiter.Report{Node: p.name, Incarnation: p.report.Incarnation + 1, Mode: p.report.Mode, Format: p.report.Format}
		case "leaving":
			p.report.Leaving = is
		case "mode":
			p.report.Mode = modes[value]
		case "wait": // how long others have to wait for it, by its timing
			d, err := time.ParseDuration(value)
			if err != nil {
				return err
			}
			p.report.Wait = d
		case "witness": // it is a witness, whatever the list of members says
			p.report.Witness = is
		case "left":
			p.report.Leaving, p.report.Left = is, is
		case "via":
			p.via = value
		case "promises":
			p.promises = value
		case "voted": // it has voted for that token before, and says so in each answer to a request for a promise
			p.voted = arbiter.Token(n)
		case "takes":
			p.takes = is
		case "claim":
			name = value
		case "state":
			p.claim(name).State = value
		case "holds":
			p.claim(name).Holds = is
		case "held": // for so long
			d, err := time.ParseDuration(value)
			if err != nil {
				return err
			}
			p.report.Clock, p.claim(name).Since = d.Milliseconds()+1, 1
		case "guards":
			p.claim(name).Guards = is
		case "stopping":
			p.claim(name).Stopping = is
		case "always":
			p.claim(name).Always = is
		case "token":
			p.claim(name).Token = arbiter.Token(n)
		case "list":
			p.goesBy = value
			if value == "same" {
				p.goesBy = ""
			}
		case "sees":
			p.sees = n
		case "priority":
			p.claim(name).Priority = uint8(n)
		case "disk":
			p.report.Disk = value
		case "barred":
			p.claim(name).Barred = value
		case "has": // it has another configuration, in which the claim has that address
			p.report.Layout, p.claim(name).Addresses = "another", value
		case "layout": // the same, but it has not reported the addresses yet
			p.report.Layout = value
		default:
			return fmt.Errorf("unknown key %q (%t)", key, given)
		}
	}
	if !p.report.Witness {
		p.claim(name)
	}
	s.w.say(p)
	return nil
}

// setup is everything that is needed to create a node.
type setup struct {
	source grant.Source // besides those of the mode
	Config
	Restored
	fresh bool         // its disk is new
	was   arbiter.Mode // the mode that was agreed on, if the file has another one
}

// defaultConfig is the configuration of node n1 in plain VRRP, with one instance of priority 150.
func defaultConfig() setup {
	return setup{Restored: Restored{Incarnation: 100, Tokens: map[string]arbiter.Token{}}, Config: Config{
		Name: "n1", Mode: arbiter.ModeVRRP, Timing: witness.Auto(time.Second, 3), ClearAfter: 30 * time.Second,
		Claims: []ClaimConfig{{Name: "VI_1", GuardLimit: 2 * time.Second, Instances: []InstanceConfig{testInstance("VI_1", 51)}}},
	}}
}

// reload returns the event of a reload.
func reload(cfg setup) Reconfigure {
	return Reconfigure{Claims: cfg.Claims, Members: cfg.Members, Timing: cfg.Timing}
}

// members returns a cluster of n1, other nodes and witnesses. agreed sets its mode.
func members(nodes, witnesses []string) arbiter.Members {
	list := []arbiter.Member{{Name: "n1", Address: netip.MustParseAddr("10.0.0.11")}}
	for i, name := range slices.Concat(nodes, witnesses) {
		list = append(list, arbiter.Member{Name: name, Address: netip.AddrFrom4([4]byte{10, 0, 0, byte(12 + i)}), Witness: i >= len(nodes)})
	}
	return arbiter.NewMembers(arbiter.ModeNone, list)
}

func nodesOf(cfg setup) []string {
	nodes, _ := cfg.Members.Others("n1")
	return nodes
}

func witnessesOf(cfg setup) []string {
	_, witnesses := cfg.Members.Others("n1")
	return witnesses
}

// agreed returns a setup whose members agreed on their list long ago.
func agreed(cfg setup) setup {
	cfg.Members.Mode = cfg.Mode
	if !cfg.fresh && len(cfg.Enrolled.Members.List) == 0 {
		cfg.Enrolled = permission.Enrolled{Settled: true, Members: cfg.Members, File: cfg.Members, Apart: cfg.Enrolled.Apart}
		cfg.Enrolled.Members.Epoch = 1
		if cfg.was != arbiter.ModeNone {
			cfg.Enrolled.Members.Mode = cfg.was
		}
	}
	return cfg
}

func testInstance(name string, vrid vrrp.VRID) InstanceConfig {
	addr := netip.MustParseAddr("10.0.0.11")
	return InstanceConfig{Address: addr, Interface: "eth0", VRRP: vrrp.Config{
		Name: name, VRID: vrid, Version: vrrp.V3, Priority: 150, AdvertInterval: time.Second, Preempt: true,
		Source: addr, Addresses: []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, 100 + byte(vrid-51)})}, DownAdverts: 3,
		GARP: vrrp.GARP{Repeat: 5},
	}}
}

// settings changes a configuration. Its words are similar to keepalived's.
func settings(cfg *setup, words []string) error {
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		if err := setting(cfg, key, value); err != nil {
			return fmt.Errorf("%s: %w", word, err)
		}
	}
	return nil
}

var modes = map[string]arbiter.Mode{"vrrp": arbiter.ModeVRRP, "veto": arbiter.ModeVeto, "quorum": arbiter.ModeQuorum, "lease": arbiter.ModeLease}

func setting(cfg *setup, key, value string) error {
	var err error
	duration := func(d *time.Duration) { *d, err = time.ParseDuration(value) }
	each := func(change func(*InstanceConfig)) {
		for i := range cfg.Claims {
			cfg.Claims[i].Instances = append([]InstanceConfig(nil), cfg.Claims[i].Instances...)
			for j := range cfg.Claims[i].Instances {
				change(&cfg.Claims[i].Instances[j])
			}
		}
	}
	claims := func(change func(*ClaimConfig)) {
		cfg.Claims = append([]ClaimConfig(nil), cfg.Claims...)
		for i := range cfg.Claims {
			change(&cfg.Claims[i])
		}
	}
	track := func(kind TrackerKind) Track {
		name, weight, _ := strings.Cut(value, ":")
		t := Track{Tracker: Tracker{kind, name}}
		if weight != "" {
			t.Weight, err = strconv.Atoi(weight)
		}
		return t
	}
	switch key {
	case "mode":
		cfg.Mode = modes[value]
	case "apart": // it was waiting for that node when it was stopped
		cfg.Enrolled.Apart = []string{value}
	case "v2": // VRRP version 2
		each(func(in *InstanceConfig) { in.VRRP.Version = vrrp.V2 })
	case "agreed": // the mode that the members have agreed on
		cfg.was = modes[value]
	case "addresses": // separated by commas
		each(func(in *InstanceConfig) {
			in.VRRP.Addresses = nil
			for a := range strings.SplitSeq(value, ",") {
				in.VRRP.Addresses = append(in.VRRP.Addresses, netip.MustParseAddr(a))
			}
		})
	case "alone":
		cfg.Members = members(nil, nil)
	case "peers":
		cfg.Members = members(strings.Split(value, ","), witnessesOf(*cfg))
	case "witnesses":
		cfg.Members = members(nodesOf(*cfg), strings.Split(value, ","))
	case "isolation":
		if value == "claim" {
			cfg.Isolation = arbiter.IsolationClaim
		}
		if value == "fence" {
			cfg.Isolation, cfg.ShotDelay, cfg.ShotJitter = arbiter.IsolationFence, 5*time.Second, 200*time.Millisecond
		}
	case "reference":
		cfg.Reference = true
	case "untrack": // the tracker of that name is taken out
		each(func(in *InstanceConfig) {
			in.Tracks = slices.DeleteFunc(slices.Clone(in.Tracks), func(t Track) bool { return t.Name == value })
		})
	case "clear_after":
		duration(&cfg.ClearAfter)
	case "former", "unsettled": // a previous run held the claim with that token; unsettled: it had not started its guarded services yet
		n, perr := strconv.ParseUint(value, 10, 64)
		err = perr
		cfg.Former = map[string]Former{cfg.Claims[0].Name: {Token: arbiter.Token(n), Settled: key == "former"}}
		cfg.Tokens = map[string]arbiter.Token{cfg.Claims[0].Name: arbiter.Token(n)}
	case "bind": // how long a promise of a previous run may bind
		duration(&cfg.Bind)
	case "kept": // TOKEN: a previous run has left the claim in place, leased for 2 s more
		n, perr := strconv.ParseUint(value, 10, 64)
		err = perr
		k := Kept{Token: arbiter.Token(n)}
		switch cfg.Mode {
		case arbiter.ModeLease:
			k.Leased = testStart.Add(2 * time.Second)
		case arbiter.ModeQuorum:
			k.Promised = testStart.Add(2 * time.Second)
		case arbiter.ModeNone, arbiter.ModeVRRP, arbiter.ModeVeto:
		}
		cfg.Kept = map[string]Kept{cfg.Claims[0].Name: k}
		cfg.Tokens = map[string]arbiter.Token{cfg.Claims[0].Name: k.Token}
	case "disk":
		cfg.fresh = value == "new"
	case "left":
		cfg.Left = true
	case "watchdog":
		cfg.Watchdog = map[string]WatchdogMode{"required": WatchdogRequired, "preferred": WatchdogPreferred}[value]
	case "fenced": // by a previous run, CAUSE
		cfg.Fenced = append(cfg.Fenced, fencing.Record{
			ID: "99-1", Claim: cfg.Claims[0].Name, Cause: fencing.Cause(value), Why: "as it was then",
			Token: 7, Result: fencing.Done, Began: testStart.Add(-10 * time.Second),
		})
	case "by_lifetime":
		cfg.ByLifetime = true
		cfg.Timing = witness.AutoByLifetime(time.Second, 3, 1300*time.Millisecond)
	case "standby":
		cfg.Standby = true
	case "priority":
		n, perr := strconv.ParseUint(value, 10, 8)
		err = perr
		each(func(in *InstanceConfig) { in.VRRP.Priority = uint8(n) })
	case "owner": // an address owner
		each(func(in *InstanceConfig) { in.VRRP.Priority, in.VRRP.InitialMaster = vrrp.PriorityOwner, true })
	case "nopreempt":
		each(func(in *InstanceConfig) { in.VRRP.Preempt = false })
	case "guarded":
		claims(func(c *ClaimConfig) { c.Guarded, c.Services = true, []string{"nginx"} })
	case "before-address":
		claims(func(c *ClaimConfig) { c.Stateful.Early = true })
	case "overlap":
		claims(func(c *ClaimConfig) { c.Overlap = true })
	case "advert": // the interval, with the timing that follows the witness
		var advert time.Duration
		duration(&advert)
		each(func(in *InstanceConfig) { in.VRRP.AdvertInterval = advert })
		cfg.Timing = witness.Auto(advert, 3)
		cfg.Timing.Follow = 3 * advert
	case "always":
		claims(func(c *ClaimConfig) { c.GuardedAlways = true })
	case "tries":
		n, perr := strconv.Atoi(value)
		err = perr
		claims(func(c *ClaimConfig) { c.GuardTries = n })
	case "limit":
		claims(func(c *ClaimConfig) { duration(&c.GuardLimit) })
	case "kill": // they have two times
		claims(func(c *ClaimConfig) { duration(&c.GuardKill) })
	case "guards": // by their names
		claims(func(c *ClaimConfig) {
			names := strings.Split(value, ",")
			c.Guarded, c.Services, c.Guards, c.GuardVersions = true, names, names, names
		})
	case "agents":
		cfg.Agents = true
	case "token":
		n, perr := strconv.ParseUint(value, 10, 64)
		err = perr
		claims(func(c *ClaimConfig) { cfg.Tokens[c.Name] = arbiter.Token(n) })
	case "script":
		each(func(in *InstanceConfig) { in.Tracks = append(in.Tracks, track(Script)) })
	case "process":
		each(func(in *InstanceConfig) { in.Tracks = append(in.Tracks, track(Process)) })
	case "file":
		each(func(in *InstanceConfig) { in.Tracks = append(in.Tracks, track(File)) })
	case "interface":
		each(func(in *InstanceConfig) { in.Tracks = append(in.Tracks, track(Interface)) })
	case "version":
		claims(func(c *ClaimConfig) { c.Version = value })
	case "group": // one claim of that name with two instances
		c := cfg.Claims[0]
		c.Name, c.Group, c.Instances = value, true, []InstanceConfig{c.Instances[0], testInstance("VI_2", 52)}
		cfg.Claims = []ClaimConfig{c}
	case "members": // the numbers of the first claim's instances, as in 13 for VI_1 and VI_3
		c := cfg.Claims[0]
		c.Instances = numbered(value)
		cfg.Claims = append([]ClaimConfig{c}, cfg.Claims[1:]...)
	case "single": // a claim for each of these instances, in place of all others
		c := cfg.Claims[0]
		c.Group, cfg.Claims = false, nil
		for _, in := range numbered(value) {
			c.Name, c.Instances = in.VRRP.Name, []InstanceConfig{in}
			cfg.Claims = append(cfg.Claims, c)
		}
	case "second": // another claim with one instance
		c := cfg.Claims[0]
		c.Name, c.Instances = "VI_2", []InstanceConfig{testInstance("VI_2", 52)}
		cfg.Claims = append(append([]ClaimConfig(nil), cfg.Claims...), c)
	default:
		err = errors.New("unknown key")
	}
	return err
}

// numbered returns an instance for each digit: VI_1 with VRID 51, and so on.
func numbered(digits string) (all []InstanceConfig) {
	for _, d := range digits {
		all = append(all, testInstance("VI_"+string(d), vrrp.VRID(50+d-'0')))
	}
	return all
}
