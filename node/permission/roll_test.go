package permission

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/node/permission/membership"
)

// cluster returns a list of members with these names. Names that begin with w are witnesses.
func cluster(mode arbiter.Mode, names ...string) arbiter.Members {
	var list []arbiter.Member
	for _, name := range names {
		list = append(list, member(name))
	}
	return arbiter.NewMembers(mode, list)
}

func member(name string) arbiter.Member {
	m := arbiter.Member{Name: name, Address: netip.AddrFrom4([4]byte{10, 0, 0, name[1]})}
	if name[0] == 'w' {
		m.Address, m.Witness = netip.AddrFrom4([4]byte{10, 0, 1, name[1]}), true
	}
	return m
}

// TestRollFollowsTheFile: an edited file is a wanted change, an old one is not.
func TestRollFollowsTheFile(t *testing.T) {
	const quorum = arbiter.ModeQuorum
	agreed := cluster(quorum, "n1", "n2", "w1")
	agreed.Epoch = 3
	changed := cluster(quorum, "n1", "n2", "n3", "w1")
	changed.Epoch = 4
	moved := cluster(quorum, "n1", "n2", "w1")
	moved.List[1].Address = netip.MustParseAddr("10.0.0.99")
	for _, c := range []struct {
		name          string
		members, file arbiter.Members // as kept
		now           arbiter.Members // what the file says
		edits         string
		bars, trouble string
	}{
		{"a new disk", arbiter.Members{}, arbiter.Members{}, cluster(quorum, "n1", "n2", "w1"), "[]", "", ""},
		{"nothing has changed", agreed, cluster(quorum, "n1", "n2", "w1"), cluster(quorum, "n1", "n2", "w1"), "[]", "", ""},
		{"one more in the file", agreed, cluster(quorum, "n1", "n2", "w1"), cluster(quorum, "n1", "n2", "n3", "w1"), "[add node n3 10.0.0.51]", "", ""},
		{"one in the place of another", agreed, cluster(quorum, "n1", "n2", "w1"), cluster(quorum, "n1", "n3", "w1"), "[remove n2 add node n3 10.0.0.51]", "", ""},
		{"another address", agreed, cluster(quorum, "n1", "n2", "w1"), moved, "[remove n2 add node n2 10.0.0.99]", "", ""},
		{
			"three at once", agreed, cluster(quorum, "n1", "n2", "w1"), cluster(quorum, "n1", "n4", "n5", "w1"), "[]", "",
			"the cluster block changes more than one member",
		},
		{
			"the others have changed it", changed, cluster(quorum, "n1", "n2", "w1"), cluster(quorum, "n1", "n2", "w1"), "[]", "",
			"differs from the list that the members have agreed on",
		},
		{"and this file follows", changed, cluster(quorum, "n1", "n2", "w1"), cluster(quorum, "n1", "n2", "n3", "w1"), "[]", "", ""},
		{
			"removed, with the old disk and file", cluster(quorum, "n2", "w1"), cluster(quorum, "n1", "n2", "w1"),
			cluster(quorum, "n1", "n2", "w1"), "[]", "Run `solovip member add n1 10.0.0.49`", "differs from the list",
		},
		{
			"another mode", agreed, cluster(quorum, "n1", "n2", "w1"), cluster(arbiter.ModeLease, "n1", "n2", "w1"), "[]",
			"`solovip member reset`", "the block sets mode lease",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewRoll("n1", c.now, Enrolled{Members: c.members, File: c.file, Settled: true}, func() uint64 { return 1 }, func(Action) {})
			if got := fmt.Sprint(r.agreement.Wanted()); got != c.edits {
				t.Errorf("wanted changes %s, want %s", got, c.edits)
			}
			for _, s := range [][2]string{{r.Bars(), c.bars}, {r.Trouble(), c.trouble}} {
				if !strings.Contains(s[0], s[1]) || (s[0] == "") != (s[1] == "") {
					t.Errorf("%q, want %q", s[0], s[1])
				}
			}
		})
	}
}

// TestWishTakenBackTooLate: an operator takes back a change that the others were asked for already. When they agree to it all the
// same, it is undone.
func TestWishTakenBackTooLate(t *testing.T) {
	old, edited := cluster(arbiter.ModeLease, "n1", "n2", "w1"), cluster(arbiter.ModeLease, "n1", "n2", "n3", "w1")
	old.Epoch = 3
	r := NewRoll("n1", old, Enrolled{Members: old, File: old, Settled: true}, func() uint64 { return 1 }, func(Action) {})
	learn := func(m arbiter.Members) {
		r.agreement.Learn(m)
		r.Stored(tableNow, Enrolled(r.agreement.Draft()), nil)
	}
	r.Edited(edited)
	asked, _ := r.agreement.PlanNext(tableNow)
	r.Edited(old)
	if m, wanted := r.agreement.PlanNext(tableNow); wanted {
		t.Errorf("it still asks for %v", m)
	}
	learn(asked)
	undone, wanted := r.agreement.PlanNext(tableNow)
	if !wanted || !undone.Same(old) {
		t.Fatalf("it asks for %v, want the list in the file", undone)
	}
	learn(undone)
	if m, wanted := r.agreement.PlanNext(tableNow); wanted || len(r.agreement.Wanted()) > 0 {
		t.Errorf("in the end it asks for %v, and wants %v", m, r.agreement.Wanted())
	}
}

// TestFirstListsDiffer: before anything was agreed on, members with another list may be a separate cluster. A
// member that has started with the list in this one's edited file is not: it has lost its disk while a member
// is being added. One that has just started and has not heard all members on its list takes nothing by it, so a cluster that
// works goes on.
func TestFirstListsDiffer(t *testing.T) {
	old, edited := cluster(arbiter.ModeQuorum, "n1", "n2", "w1"), cluster(arbiter.ModeQuorum, "n1", "n2", "n3", "w1")
	replaced, two := cluster(arbiter.ModeQuorum, "n1", "n3", "w1"), cluster(arbiter.ModeQuorum, "n1", "n2", "n3", "n4", "w1")
	for _, c := range []struct {
		name          string
		file, another arbiter.Members
		founding      bool
		bars          bool
	}{
		{"another cluster's", old, edited, false, true},
		{"that of a member with a new disk", old, edited, true, false},
		{"the edited file's", edited, edited, false, false},
		{"one member more than that", edited, two, false, true},
		{"the edited file's, with one in the place of another", replaced, replaced, false, true},
	} {
		r := NewRoll("n1", old, Enrolled{Members: old, File: old, Settled: true}, func() uint64 { return 1 }, func(Action) {})
		r.Edited(c.file)
		r.Heard(time.Time{}, "w1", 0, c.another.Digest(), c.founding)
		if why := r.Bars(); (why != "") != c.bars {
			t.Errorf("%s: %q", c.name, why)
		}
	}
}

// TestAccord lets members agree on lists over a network that loses, delays, repeats and reorders messages,
// while members restart and operators want different things at once. No epoch may ever have two lists, and the
// changes must get done.
func TestAccord(t *testing.T) {
	compute.Take(t)
	epochs := 0
	seeds := compute.Seeds(t, 1000)
	for _, seed := range seeds {
		w := &accordWorld{t: t, rand: rand.New(rand.NewPCG(seed, 3)), now: tableNow, lists: map[uint64]string{}}
		for _, name := range []string{"n1", "n2", "n3", "n4", "w1"} {
			w.members = append(w.members, &accordMember{name: name, file: cluster(arbiter.ModeQuorum, "n1", "n2", "w1")})
		}
		if w.play(); w.problem != "" {
			t.Fatalf("seed %d: %s\nreplay: go test ./node/permission -run TestAccord -seeds 1 -seed %d", seed, w.problem, seed)
		}
		epochs += len(w.lists)
	}
	t.Logf("%d lists agreed on in %d stories", epochs, len(seeds))
	if len(seeds) >= 100 && epochs < len(seeds) {
		t.Error("hardly anything was ever agreed on: the stories prove nothing")
	}
}

type accordWorld struct {
	t       *testing.T
	rand    *rand.Rand
	now     time.Time
	members []*accordMember
	mail    []func()
	lists   map[uint64]string // by epoch
	problem string
}

type accordMember struct {
	name string
	file arbiter.Members
	disk Enrolled
	roll *Roll // nil: it does not run
	life int
	id   uint64
	seen string // the digest of its list when it was last looked at
}

func (w *accordWorld) play() {
	for range 3000 {
		w.now = w.now.Add(time.Duration(w.rand.Int64N(int64(20 * time.Millisecond))))
		m := w.members[w.rand.IntN(len(w.members))]
		switch n := w.rand.IntN(40); {
		case n == 0 && m.roll != nil && w.rand.IntN(4) == 0:
			m.roll, m.life = nil, m.life+1
		case m.roll == nil:
			m.roll = NewRoll(m.name, m.file, m.disk, m.next, func(a Action) { w.carry(m, a) })
			m.roll.Start(w.now, 50*time.Millisecond)
		case n == 1:
			c := arbiter.Change{Remove: fmt.Sprintf("n%d", 1+w.rand.IntN(4))}
			if w.rand.IntN(2) == 0 {
				c = arbiter.Change{Add: member(c.Remove)}
			}
			m.roll.Want(time.Time{}, c)
		case len(w.mail) > 0 && n > 10:
			i := w.rand.IntN(len(w.mail))
			deliver := w.mail[i]
			if w.rand.IntN(20) > 0 { // otherwise it is delivered again later
				w.mail = append(w.mail[:i], w.mail[i+1:]...)
			}
			if w.rand.IntN(10) > 0 {
				deliver()
			}
		default:
			w.work(m)
		}
		for _, m := range w.members {
			w.look(m)
		}
	}
}

// look notes which list a member uses.
func (w *accordWorld) look(m *accordMember) {
	if m.roll == nil {
		return
	}
	list, digest := m.roll.Members()
	if digest == m.seen {
		return
	}
	m.seen = digest
	text := fmt.Sprint(list.List)
	if known := w.lists[list.Epoch]; list.Epoch > 0 && known != "" && known != text {
		w.problem = fmt.Sprintf("epoch %d is both %s and %s", list.Epoch, known, text)
	} else if list.Epoch > 0 {
		w.lists[list.Epoch] = text
	}
}

// work lets a member do what is due: store, propose, hear another member's report.
func (w *accordWorld) work(m *accordMember) {
	m.roll.Propose(w.now)
	m.roll.Store(w.now)
	if o := w.members[w.rand.IntN(len(w.members))]; o.roll != nil && o != m {
		list, digest := o.roll.Members()
		m.roll.Hears(w.now, arbiter.Report{Node: o.name, Incarnation: uint64(o.life) + 1}, "")
		m.roll.Heard(w.now, o.name, list.Epoch, digest, o.roll.agreement.OnDisk().Founding)
	}
}

func (m *accordMember) next() uint64 {
	m.id++
	return m.id
}

// carry sends what a member emits.
func (w *accordWorld) carry(m *accordMember, a Action) {
	life := m.life
	switch a := a.(type) {
	case StoreMembers:
		w.mail = append(w.mail, func() {
			if m.life != life || m.roll == nil { // it has died: nothing was written
				return
			}
			err := error(nil)
			if w.rand.IntN(10) == 0 {
				err = errors.New("no space left on device")
			} else if a.Enrolled.Revision > m.disk.Revision {
				m.disk = a.Enrolled
			}
			m.roll.Stored(w.now, a.Enrolled, err)
		})
	case Ask:
		a.Request.From = m.name
		w.to(a.Request.To, func(r *Roll) { r.Asked(w.now, a.Request) })
	case Reply:
		w.to(a.Answer.To, func(r *Roll) { r.Answered(w.now, a.Answer) })
	default: // messages for the operator
	}
}

func (w *accordWorld) to(name string, do func(*Roll)) {
	w.mail = append(w.mail, func() {
		for _, m := range w.members {
			if m.name == name && m.roll != nil {
				do(m.roll)
			}
		}
	})
}

// TestImpossibleEditIsTold: the file adds a member at an address that another member has, of which the file does not know.
func TestImpossibleEditIsTold(t *testing.T) {
	agreed, file := cluster(arbiter.ModeLease, "n1", "n2", "n3"), cluster(arbiter.ModeLease, "n1", "n2")
	agreed.Epoch = 3
	r := NewRoll("n1", file, Enrolled{Members: agreed, File: file, Settled: true}, func() uint64 { return 1 }, func(Action) {})
	edited := cluster(arbiter.ModeLease, "n1", "n2", "n3")
	edited.List[2].Name = "n4"
	r.Edited(edited)
	if _, changes := r.agreement.PlanNext(tableNow); changes || !strings.Contains(r.Trouble(), "is not applied (add node n4") {
		t.Errorf("changes: %v, trouble: %q", changes, r.Trouble())
	}
}

// The mesh cuts a reason at 512 bytes, and the remedy is at the end. This is the reason that grows most with names and addresses.
func TestLongestReasonFitsIntoTheMesh(t *testing.T) {
	const maxWhy = 512
	list := arbiter.Members{Epoch: 100}
	for _, c := range "abc" {
		address := netip.MustParseAddr("2001:1db8:1234:5678:9abc:def0:1234:567" + string(c))
		list.List = append(list.List, arbiter.Member{Name: strings.Repeat(string(c), 20), Address: address})
	}
	list.Former = []string{list.List[0].Name, list.List[1].Name}
	why := newMemberWaits + delayReason(membership.Delay{Code: membership.AwaitsFormerNode, List: list}).Text
	if len(why) > maxWhy {
		t.Errorf("%d bytes: %s", len(why), why)
	}
}
