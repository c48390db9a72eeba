package rehearsal

import (
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
	"github.com/solovip/solovip/vrrp/vip"
)

// end is one node of a pair, with one port and one target.
type end struct {
	port
	heard      heard
	router     target
	unanswered bool
	sent       int
}

// pair plays two ports in rounds. A report takes one round.
type pair struct {
	holder, backup               end
	now, worked                  time.Time
	noPath, noAdverts, noReports bool
	differed                     bool // at some time the router was silent on one node, and answered the other
}

// newPair returns a calm pair whose nodes ask at different times.
func newPair(noPath bool) *pair {
	p := &pair{now: time.Unix(1000, 0), noPath: noPath}
	for _, e := range []*end{&p.holder, &p.backup} {
		e.router.identity = netip.MustParseAddr("192.0.2.1")
		e.port = port{name: "eth0", targets: []*target{&e.router}}
		e.hurry(p.now)
	}
	p.play(10 * time.Second)
	p.holder.asked = p.now.Add(-calmEvery / 5)
	p.backup.asked = p.now
	p.holder.sent = 0
	return p
}

func (p *pair) play(d time.Duration) {
	for range d / burstEvery {
		p.now = p.now.Add(burstEvery)
		if !p.noPath {
			p.worked = p.now
		}
		if !p.noAdverts {
			p.backup.heard.advert(p.now, sender{iface: "eth0"}, vrrp.Packet{Priority: 100, AdvertInterval: time.Second})
		}
		a, b := p.holder.router.state, p.backup.router.state
		p.differed = p.differed || (a != b && a != node.TargetUnsteady && b != node.TargetUnsteady)
		p.round(&p.holder, b)
		p.round(&p.backup, a)
	}
}

func (p *pair) round(e *end, theirs node.TargetState) {
	said := map[node.TargetState][]netip.Addr{theirs: {e.router.identity}}
	if !p.noReports {
		report := arbiter.Report{Node: "n", Answering: said[node.TargetAnswers], Silent: said[node.TargetSilent]}
		e.heard.report(p.now, &report)
	}
	e.watch(e.heard.takeView(p.now, []mesh.Path{{Member: "n", Interface: "eth0", Worked: p.worked}}))
	for _, t := range e.takeDue(p.now) {
		e.sent++
		answerer := vip.MAC{2}
		if e.unanswered {
			answerer = vip.MAC{}
		}
		e.note(p.now, t, answerer)
	}
}

func TestLastingStatesAreCalm(t *testing.T) {
	for name, change := range map[string]func(*pair){
		"all is well":           func(*pair) {},
		"the router is silent":  func(p *pair) { p.holder.unanswered, p.backup.unanswered = true, true },
		"the peer is off":       func(p *pair) { p.noPath, p.noReports = true, true },
		"the mesh has no path":  func(p *pair) { p.noPath = true },
		"the port is dead":      func(p *pair) { p.noPath, p.holder.unanswered = true, true },
		"there are two targets": func(p *pair) { p.holder.targets = append(p.holder.targets, &target{}) },
	} {
		p := newPair(false)
		change(p)
		if p.noPath {
			p.play(calmEvery)
			p.holder.sent = 0
		}
		p.play(20 * calmEvery)
		if p.holder.sent != 20 {
			t.Errorf("%s: %d questions in 100 s", name, p.holder.sent)
		}
	}
}

func TestDeadPortIsFoundSoon(t *testing.T) {
	for name, tt := range map[string]struct {
		noPath, advertsPass bool
		within              time.Duration
	}{
		"by the mesh":        {within: 2 * time.Second},
		"by the adverts":     {noPath: true, within: 3 * time.Second},
		"by a missed answer": {noPath: true, advertsPass: true, within: 7 * time.Second},
	} {
		p := newPair(tt.noPath)
		died := p.now
		p.noPath, p.noAdverts, p.holder.unanswered = true, !tt.advertsPass, true
		p.play(tt.within)
		if p.holder.router.state != node.TargetSilent || p.backup.router.state != node.TargetAnswers {
			t.Errorf("%s: the states are %d and %d", name, p.holder.router.state, p.backup.router.state)
		}
		if !tt.noPath && !p.holder.router.worked.Equal(died) {
			t.Errorf("%s: the link last worked at %v, want %v", name, p.holder.router.worked, died)
		}
	}
}

func TestRouterThatRebootsMakesNoDifference(t *testing.T) {
	p := newPair(true)
	for _, away := range []bool{true, false} {
		p.holder.unanswered, p.backup.unanswered = away, away
		p.holder.asked, p.backup.asked = time.Time{}, p.now
		p.play(time.Minute)
	}
	if p.differed || p.holder.router.state != node.TargetAnswers {
		t.Errorf("the nodes have differed: %t; the state is %d", p.differed, p.holder.router.state)
	}
}

func TestOneMissedAnswerChangesNothing(t *testing.T) {
	for _, noPath := range []bool{false, true} {
		p := newPair(noPath)
		for p.holder.sent < 5 {
			p.holder.unanswered = p.holder.sent == 0
			p.play(burstEvery)
			if p.holder.router.state != node.TargetAnswers {
				t.Fatalf("no path %t: the state is %d after %d questions", noPath, p.holder.router.state, p.holder.sent)
			}
		}
	}
}

func TestLinkLocalRouterIsKnownByTheVIPsOfItsLink(t *testing.T) {
	identity := func(iface string, vips ...string) netip.Addr {
		all, on := links{lowest: map[link]claimed{}}, link{iface, true}
		for _, address := range vips {
			all.noteLowest(on, claimed{netip.MustParseAddr(address), "G"})
		}
		return all.identity(question{link: on, target: netip.MustParseAddr("fe80::1")})
	}
	here := identity("eth0", "fe80::5", "fd00:1::5")
	if there := identity("ens3", "fd00:1::5", "fe80::5"); there != here {
		t.Errorf("one router is %v and %v", here, there)
	}
	if identity("eth0", "fe80::5", "fd00:2::5") == here {
		t.Errorf("the routers of two links are both %v", here)
	}
}
