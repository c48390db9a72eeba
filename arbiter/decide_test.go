package arbiter

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/internal/testing/golden"
)

const goldenFile = "testdata/decide.golden"

// The node whose claim is decided on, and the instants in the table.
var (
	tableNow = time.Unix(1000, 0).UTC()
	ended    = tableNow // a permission that ends now is no longer valid
	sooner   = tableNow.Add(time.Second)
	leaseEnd = tableNow.Add(2 * time.Second)
	later    = tableNow.Add(3 * time.Second)
	ours     = Peer{Token: 5, Priority: 100, Address: "10.0.0.10"}
)

// column is one dimension of the input space, with its distinct values. A column that is meant for one mode keeps its
// first value in the other modes; strange then fills in other values, which must not matter.
type column struct {
	name   string
	values []value
	only   Mode // 0: all modes
}

// These stand for more than one mode.
var (
	notVeto        Mode = 98 // veto has enough columns without these
	withPermission Mode = 99 // quorum and lease
)

// there reports whether the column is there in a mode.
func (c column) there(mode Mode) bool {
	return c.only == 0 || c.only == mode ||
		c.only == notVeto && mode != ModeVeto ||
		c.only == withPermission && (mode == ModeQuorum || mode == ModeLease)
}

type value struct {
	label string
	set   func(*Input)
}

// onPeer returns a value that changes the only peer, if there is one.
func onPeer(label string, set func(*Peer)) value {
	return value{label, func(in *Input) {
		if len(in.Peers) > 0 {
			set(&in.Peers[0])
		}
	}}
}

// space is the input space of Decide with at most one peer, reduced to values that can matter. The columns that
// decide most come first, so that the table is short.
func space() []column {
	until := func(at time.Time, by By) func(*Input) { return func(in *Input) { in.Until, in.By = at, by } }
	lease := func(l Lease) func(*Input) { return func(in *Input) { in.Lease = l } }
	peer := func(holds Tri) func(*Input) {
		return func(in *Input) {
			in.Peers = append(in.Peers[:0], Peer{Name: "n2", Holds: holds, Path: Path{Via: "w1"}, Age: 150 * time.Millisecond})
		}
	}
	var modes, wants []value
	for m := ModeNone; m <= ModeLease+1; m++ {
		modes = append(modes, value{m.String(), func(in *Input) { in.Mode = m }})
	}
	for w := WantNone; w <= WantOffered; w++ {
		wants = append(wants, value{w.String(), func(in *Input) { in.Want = w }})
	}
	return []column{
		{"barred", []value{{"no", func(*Input) {}}, {"yes", func(in *Input) { in.Barred = "script check is down" }}}, 0},
		{"mode", modes, 0},
		{"holding", []value{{"no", func(*Input) {}}, {"yes", func(in *Input) { in.Holding = true }}}, 0},
		{"want", wants, 0},
		{"peer holds", []value{
			{"(no peer)", func(in *Input) { in.Peers = in.Peers[:0] }}, {"unknown", peer(Unknown)}, {"no", peer(No)}, {"yes", peer(Yes)},
		}, 0},
		{"its token", []value{onPeer("lower", func(p *Peer) { p.Token = 4 }), onPeer("same", func(p *Peer) { p.Token = 5 }), onPeer("higher", func(p *Peer) { p.Token = 6 })}, 0},
		{"priority", []value{onPeer("lower", func(p *Peer) { p.Priority = 90 }), onPeer("same", func(p *Peer) { p.Priority = 100 }), onPeer("higher", func(p *Peer) { p.Priority = 110 })}, 0},
		// 10.0.0.9 is the lower address, although it sorts higher as text.
		{"address", []value{onPeer("lower", func(p *Peer) { p.Address = "10.0.0.9" }), onPeer("higher", func(p *Peer) { p.Address = "10.0.0.11" })}, 0},
		{"alive", []value{onPeer("unknown", func(p *Peer) { p.Alive = Unknown }), onPeer("no", func(p *Peer) { p.Alive = No }), onPeer("yes", func(p *Peer) { p.Alive = Yes })}, 0},
		{"takes", []value{onPeer("no", func(*Peer) {}), onPeer("yes", func(p *Peer) { p.Takes = true })}, ModeVeto},
		{"isolation", []value{
			{"hold", func(in *Input) { in.Isolation = IsolationHold }},
			{"claim", func(in *Input) { in.Isolation = IsolationClaim }},
			{"fence", func(in *Input) { in.Isolation = IsolationFence }},
			{"fence, off", func(in *Input) { in.Isolation, in.Off = IsolationFence, Yes }},
			{"fence, failed", func(in *Input) { in.Isolation, in.Off = IsolationFence, No }},
			{"hold, vouched", func(in *Input) { in.Isolation, in.Vouched = IsolationHold, true }},
		}, ModeVeto},
		{"reference", []value{
			{"unknown", func(in *Input) { in.Reference = Unknown }}, {"no", func(in *Input) { in.Reference = No }}, {"yes", func(in *Input) { in.Reference = Yes }},
		}, ModeVeto},
		{"arp", []value{
			{"unknown", func(in *Input) { in.ARP = Unknown }},
			{"no", func(in *Input) { in.ARP = No }},
			{"yes", func(in *Input) { in.ARP, in.ARPFrom = Yes, "02:00:00:00:00:01 answers ARP for 10.0.0.100" }},
			{"yes, dared", func(in *Input) {
				in.ARP, in.ARPFrom, in.Dared = Yes, "02:00:00:00:00:01 answers ARP for 10.0.0.100", true
			}},
		}, ModeVeto},
		{"no advert yet", []value{
			{"-", func(*Input) {}},
			{"arp unknown", func(in *Input) { in.Unheard, in.ARP = true, Unknown }},
			{"arp no", func(in *Input) { in.Unheard, in.ARP = true, No }},
			{"arp yes", func(in *Input) {
				in.Unheard, in.ARP, in.ARPFrom = true, Yes, "02:00:00:00:00:01 answers ARP for 10.0.0.100"
			}},
		}, ModeVRRP},
		{"elsewhere", []value{
			{"-", func(*Input) {}},
			{"n4, arp unknown", func(in *Input) { in.Outside, in.ARP = "n4", Unknown }},
			{"n4, arp no", func(in *Input) { in.Outside, in.ARP = "n4", No }},
			{"n4, arp yes", func(in *Input) {
				in.Outside, in.ARP, in.ARPFrom = "n4", Yes, "02:00:00:00:00:01 answers ARP for 10.0.0.100"
			}},
		}, withPermission},
		{"promise to", []value{{"-", func(*Input) {}}, {"n3", func(in *Input) { in.Bound.Node = "n3" }}, {"forgotten", func(in *Input) { in.Bound.Forgotten = true }}, {"n3, vouched", func(in *Input) { in.Bound.Node, in.Vouched = "n3", true }}}, notVeto},
		{"permission", []value{{"-", until(time.Time{}, ByNothing)}, {"ended", until(ended, ByLease)}, {"promises, 1s", until(sooner, ByPromises)}, {"lease, 2s", until(leaseEnd, ByLease)}, {"word, 2s", until(leaseEnd, ByWord)}}, 0},
		{"lease", []value{
			{"silent", lease(Lease{})},
			{"waiting", lease(Lease{State: LeaseWaiting, Free: later, Holder: "n2", Token: 4})},
			{"waiting, higher token", lease(Lease{State: LeaseWaiting, Free: later, Holder: "n2", Token: 6, Theirs: 6})},
			{"unwatched", lease(Lease{State: LeaseWaiting, Free: later})},
			{"free", lease(Lease{State: LeaseFree, Holder: "n2", Token: 4})},
			{"mine", lease(Lease{State: LeaseMine, Token: 5})},
		}, ModeLease},
	}
}

// table enumerates the input space and merges lines with equal results.
type table struct {
	t       *testing.T
	columns []column
	in      Input
	whys    map[string]string // without numbers
	rows    int
	failed  int
}

// TestDecideTable runs Decide over its whole input space, checks the rules in every row, and compares the result with
// testdata/decide.golden.
func TestDecideTable(t *testing.T) {
	compute.Take(t)
	tb := &table{t: t, columns: space(), whys: map[string]string{}}
	tb.in = Input{Now: tableNow, Token: ours.Token, Priority: ours.Priority, Address: ours.Address}
	lines := tb.rowsFrom(0)
	t.Logf("%d inputs, %d lines", tb.rows, len(lines))
	got := tb.render(lines)
	golden.File(t, goldenFile, got)
}

// line is a set of inputs with the same outcome: labels from its column on, then the outcome.
type line []string

// rowsFrom returns the lines for the columns from i on; the earlier ones are set in tb.in. Values with equal lines
// are merged. If all values of a column are equal, it is "".
func (tb *table) rowsFrom(i int) []line {
	if i == len(tb.columns) {
		return []line{tb.leaf()}
	}
	type group struct {
		labels []string
		lines  []line
		key    string
	}
	var groups []*group
	values := tb.columns[i].values
	if !tb.columns[i].there(tb.in.Mode) {
		values = values[:1]
	}
next:
	for _, v := range values {
		before := tb.in
		before.Peers = append([]Peer(nil), tb.in.Peers...)
		v.set(&tb.in)
		lines := tb.rowsFrom(i + 1)
		tb.in = before
		key := text(lines)
		for _, g := range groups {
			if g.key == key {
				g.labels = append(g.labels, v.label)
				continue next
			}
		}
		groups = append(groups, &group{[]string{v.label}, lines, key})
	}
	var all []line
	for _, g := range groups {
		label := strings.Join(g.labels, "|")
		if len(groups) == 1 {
			label = ""
		}
		for _, l := range g.lines {
			all = append(all, append(line{label}, l...))
		}
	}
	return all
}

// text returns lines in a form that can be compared.
func text(lines []line) string {
	var b strings.Builder
	for _, l := range lines {
		for _, cell := range l {
			b.WriteString(cell)
			b.WriteByte('\x00')
		}
	}
	return b.String()
}

var numbers = regexp.MustCompile(`(token|priority) \d+`)

// strange fills in values that are meant for other modes only, and so must not matter.
func strange(in Input) Input {
	if in.Mode != ModeVeto {
		in.Isolation, in.Reference, in.Dared = IsolationClaim, Yes, true
	}
	if in.Mode != ModeVeto && !in.Unheard && in.Outside == "" {
		in.ARP = Yes
	}
	if in.Mode != ModeVRRP {
		in.Unheard = true
	}
	if in.Mode != ModeLease && in.Mode != ModeQuorum {
		in.Outside = "n4"
	}
	if in.Mode != ModeLease {
		in.Lease = Lease{State: LeaseMine, Token: 99, Theirs: 99}
	}
	return in
}

// leaf decides one input, checks the verdict, and returns it as text. Numbers that only repeat the input are left
// out.
func (tb *table) leaf() line {
	tb.rows++
	v := Decide(tb.in)
	if why := wrong(tb.in, v); why != "" && tb.failed < 10 {
		tb.failed++
		tb.t.Errorf("%s:\n%+v\n%+v", why, tb.in, v)
	}
	until := ""
	if !v.Until.IsZero() {
		until = v.Until.Sub(tb.in.Now).String()
	}
	why, known := tb.whys[v.Why]
	if !known {
		why = numbers.ReplaceAllString(v.Why, "$1 N")
		tb.whys[v.Why] = why
	}
	return line{v.Do.String(), until, v.Peer, why}
}

// wrong returns the rule that a verdict breaks; empty: none.
func wrong(in Input, v Verdict) string {
	var peer Peer
	if len(in.Peers) > 0 {
		peer = in.Peers[0]
	}
	permission := in.Mode == ModeQuorum || in.Mode == ModeLease
	holds, taking := v.Do == Hold, v.Do == Hold && !in.Holding
	switch {
	case Decide(in) != v:
		return "the same input gives another verdict"
	case Decide(strange(in)) != v:
		return "what is meant for another mode matters"
	case v.Why == "":
		return "a verdict without a why"
	case in.Barred != "" && v.Do != Refuse:
		return "barred, and not refused"
	case in.Mode == ModeNone && v.Do != Refuse:
		return "no mode, and not refused"
	case permission && holds && (!in.Until.After(in.Now) || !in.Until.Equal(v.Until)):
		return "held without a permission that reaches beyond now"
	case holds && !permission && !v.Until.IsZero():
		return "a deadline where none is needed"
	case !holds && !v.Until.IsZero():
		return "a deadline without holding"
	case in.Mode == ModeVeto && holds && peer.Holds == Yes && (!in.Holding || peer.Outranks(in.Token, in.Priority, in.Address)):
		return "held in veto mode although a peer holds and comes first"
	case in.Mode == ModeLease && in.Holding && holds && in.Lease.Theirs > in.Token:
		return "held on although the witness shows a holding of another node with a higher token"
	case permission && in.Holding && holds && peer.Holds == Yes && peer.Token > in.Token:
		return "held on although a peer holds by a higher token"
	case in.Mode == ModeVeto && taking && peer.Takes && peer.Outranks(peer.Token, in.Priority, in.Address):
		return "taken in veto mode although a peer takes it too and comes first"
	case in.Mode != ModeVRRP && taking && peer.Holds == Yes:
		return "taken from a live holder"
	case taking && in.Want == WantNone:
		return "taken without a wish"
	case permission && taking && in.Bound != (Bond{}) && !in.Vouched:
		return "taken although promised to another"
	case permission && in.Holding && holds && in.Outside != "" && in.ARP == Yes && in.By != ByWord:
		return "held on although a member that takes no part in the cluster may have the address"
	case permission && taking && in.Outside != "" && !in.Vouched && (in.ARP == Yes || in.ARP == Unknown):
		return "taken although a member that takes no part in the cluster may have the address"
	case v.Do == Handover && (in.Holding || in.Want != WantPreempt || v.Peer != peer.Name || peer.Holds != Yes || in.Priority <= peer.Priority):
		return "a handover asked of one that is no holder of lower priority, or not wanted"
	case in.Mode == ModeVeto && taking && (in.ARP == Yes || in.ARP == Unknown && in.Want != WantOffered && !in.Vouched):
		return "taken in veto mode although another station answers ARP, or may"
	case in.Mode == ModeVRRP && taking && in.Unheard && in.ARP != No:
		return "taken with nopreempt although a master may be there whose adverts are late"
	case in.Mode == ModeVeto && taking && in.Isolation == IsolationHold && !in.Vouched && in.Peers != nil && peer.Name != "" && peer.Holds != No:
		return "taken with a peer unaccounted for and on_isolation hold"
	case in.Mode == ModeVeto && taking && in.Isolation == IsolationFence && !in.Vouched && in.Off != Yes && peer.Name != "" && peer.Holds != No:
		return "taken with a peer unaccounted for that is not shown to be switched off"
	case v.Do == Shoot && (in.Isolation != IsolationFence || in.Holding || in.Reference != Yes || peer.Alive != No || peer.Holds == No || in.Want == WantPreempt):
		return "a shot at one that may live, or from one that may be cut off"
	}
	return ""
}

// render aligns the columns.
func (tb *table) render(lines []line) string {
	head := line{}
	for _, c := range tb.columns {
		head = append(head, c.name)
	}
	head = append(head, "verdict", "until", "ask", "why")
	width := make([]int, len(head))
	for _, l := range append([]line{head}, lines...) {
		for i, cell := range l {
			width[i] = max(width[i], len(cell))
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# Every verdict of Decide, for up to one peer (n2): %d inputs. An empty cell: the column does\n"+
		"# not matter; a|b: either. This node has token 5, priority 100, address 10.0.0.10; now is 0s.\n"+
		"# Written by go test ./arbiter -run TestDecideTable -rewrite; read the diff.\n\n", tb.rows)
	for _, l := range append([]line{head}, lines...) {
		text := ""
		for i, cell := range l {
			text += fmt.Sprintf("%-*s  ", width[i], cell)
		}
		b.WriteString(strings.TrimRight(text, " ") + "\n")
	}
	return b.String()
}

func TestDecideZeroInputRefuses(t *testing.T) {
	if v := Decide(Input{}); v.Do != Refuse || v.Why == "" {
		t.Errorf("Decide of nothing = %+v, want a refusal with a reason", v)
	}
}

// TestDecideTwoPeers has the cases that need more than one peer.
func TestDecideTwoPeers(t *testing.T) {
	silent := func(name string) Peer { return Peer{Name: name} }
	says := func(name string, holds Tri) Peer { return Peer{Name: name, Alive: Yes, Holds: holds} }
	holder := func(name string, token Token, priority uint8, address string) Peer {
		return Peer{Name: name, Alive: Yes, Holds: Yes, Token: token, Priority: priority, Address: address}
	}
	veto := Input{Now: tableNow, Mode: ModeVeto, Want: WantVacant, Token: 5, Priority: 100, Address: "10.0.0.1"}
	vouched := Input{Now: tableNow, Mode: ModeQuorum, Want: WantVacant, Vouched: true, Bound: Bond{Node: "n3"}, Until: leaseEnd, By: ByWord}
	preempting := veto
	preempting.Want = WantPreempt
	holding := veto
	holding.Holding = true
	for _, c := range []struct {
		name  string
		in    Input
		peers []Peer
		do    Do
		peer  string
		why   string
	}{
		{"a word does not end a promise to one who lives", vouched, []Peer{says("n2", No), says("n3", No)}, Refuse, "n3", "this node has voted for n3"},
		{"one silent is enough to consult", veto, []Peer{says("n2", No), silent("n3")}, Consult, "", "no answer yet from n3"},
		{"silence goes before absence", veto, []Peer{{Name: "n2", Alive: No}, silent("n3")}, Consult, "", "no answer yet from n3"},
		{
			"all absent are named", veto,
			[]Peer{{Name: "n2", Alive: No}, {Name: "n3", Alive: No}},
			Refuse, "",
			"this node cannot reach n2, n3, and does not take over because on_isolation is set to hold",
		},
		{
			"one holder vetoes for all", veto,
			[]Peer{says("n2", No), holder("n3", 1, 1, "")},
			Refuse, "n3",
			"n3 is alive and holds the VIP (reported over the mesh, direct, 0 ms ago)",
		},
		{
			"of two holders the higher token is asked", preempting,
			[]Peer{holder("n2", 7, 90, ""), holder("n3", 8, 80, "")},
			Handover,
			"n3", "n3 holds the VIP with the lower priority 80",
		},
		{
			"of two holders the higher priority is named", veto,
			[]Peer{holder("n2", 7, 90, ""), holder("n3", 7, 91, "")},
			Refuse, "n3",
			"n3 is alive and holds the VIP (reported over the mesh, direct, 0 ms ago)",
		},
		{
			"equal holders: the higher address is named", veto,
			[]Peer{holder("n2", 7, 90, "10.0.0.10"), holder("n3", 7, 90, "10.0.0.9")},
			Refuse, "n2", "n2 is alive and holds the VIP (reported over the mesh, direct, 0 ms ago)",
		},
		{
			"the best holder counts against us", holding,
			[]Peer{holder("n2", 4, 200, ""), holder("n3", 6, 1, "")},
			Refuse, "",
			"n3 holds the VIP too and wins by fencing token, priority or address, so this node releases the VIP. " +
				"n3 has token 6, priority 1 (reported over the mesh, direct, 0 ms ago)",
		},
		{"lesser holders do not", holding, []Peer{holder("n2", 4, 200, ""), holder("n3", 5, 99, "")}, Hold, "", "no live holder outranks this node"},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.in.Peers = c.peers
			v := Decide(c.in)
			if want := (Verdict{Do: c.do, Peer: c.peer, Why: c.why}); v != want {
				t.Errorf("got  %+v\nwant %+v", v, want)
			}
		})
	}
}

// TestDecideKeepsItsInput also shifts all instants by the same time: only their differences may matter.
func TestDecideKeepsItsInput(t *testing.T) {
	base := Input{
		Now: tableNow, Mode: ModeLease, Want: WantVacant, Token: 5, Until: leaseEnd, By: ByLease,
		Lease: Lease{State: LeaseMine}, Peers: []Peer{{Name: "n2", Holds: No}, {Name: "n3", Alive: No}},
	}
	kept := base
	kept.Peers = append([]Peer(nil), base.Peers...)
	before := Decide(base)
	if !reflect.DeepEqual(base, kept) {
		t.Errorf("Decide changed its input to %+v", base)
	}
	const shift = 400 * 24 * time.Hour
	base.Now, base.Until = base.Now.Add(shift), base.Until.Add(shift)
	after := Decide(base)
	after.Until = after.Until.Add(-shift)
	if after != before {
		t.Errorf("a year later the verdict is %+v, was %+v", after, before)
	}
}

func TestNames(t *testing.T) {
	for got, want := range map[string]string{
		fmt.Sprint(ModeVeto, Mode(9)):                     "veto Mode(9)",
		fmt.Sprint(Unknown, No, Yes, Tri(9)):              "unknown no yes Tri(9)",
		fmt.Sprint(Refuse, Hold, Do(9)):                   "refuse hold Do(9)",
		fmt.Sprint(WantNone, WantOffered, Want(9)):        "none offered Want(9)",
		fmt.Sprint(LeaseSilent, LeaseMine, LeaseState(9)): "silent mine LeaseState(9)",
		fmt.Sprint(Path{}, Path{Via: "w1"}):               "direct via w1",
		fmt.Sprint(ByNothing, ByPromises, By(9)):          "not permitted by the votes of the other nodes By(9)",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReport(t *testing.T) {
	r := Report{Incarnation: 2, Seq: 5, Claims: []ClaimReport{{Claim: "a", Token: 1}, {Claim: "b", Token: 2}}}
	if c, ok := r.Claim("b"); !ok || c.Token != 2 {
		t.Errorf("Claim(b) = %+v, %t", c, ok)
	}
	if _, ok := r.Claim("c"); ok {
		t.Error("a claim that the report does not name was found")
	}
	for _, c := range []struct {
		incarnation, seq uint64
		newer            bool
	}{{2, 6, true}, {2, 5, false}, {2, 4, false}, {3, 1, true}, {1, 9, false}} {
		if got := (Report{Incarnation: c.incarnation, Seq: c.seq}).Newer(r); got != c.newer {
			t.Errorf("report %d/%d newer than 2/5: %t, want %t", c.incarnation, c.seq, got, c.newer)
		}
	}
}
