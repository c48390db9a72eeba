package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
)

func setPeers(t *testing.T, m *member, peers ...Peer) {
	t.Helper()
	if err := m.SetPeers(peers); err != nil {
		t.Fatal(err)
	}
}

// A cluster of two gets a witness, moves one node to another host, and loses the witness again. Nobody has to
// be restarted.
func TestMembersChangeWhileItRuns(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02", "w1", "lb02")
	lb01, lb02, w1, moved := peers[0], peers[1], peers[2], peers[3]
	a, b := start(t, configOf([]Peer{lb01, lb02}, 0)), start(t, configOf([]Peer{lb01, lb02}, 1))
	publish(t, a, 1)
	publish(t, b, 1)
	a.await(t, 0, "lb02 alive", alive("lb02", true))
	a.await(t, 0, "lb02", report("lb02", ""))

	w := start(t, configOf([]Peer{lb01, lb02, w1}, 2))
	publish(t, w, 1)
	await.That(t, "w1 is a stranger to lb01", func() bool { return a.Counts().NotMember > 0 })
	setPeers(t, a, lb02, w1)
	setPeers(t, b, lb01, w1)
	a.await(t, 0, "w1 alive", alive("w1", true))
	a.await(t, 0, "w1", report("w1", ""))
	a.await(t, 0, "lb02 through w1", report("lb02", "w1"))
	if slices.ContainsFunc(a.since(0), alive("lb02", false)) {
		t.Error("lb02, which stayed, was dead for a while")
	}

	b.end(t)
	mark := a.mark()
	c := start(t, configOf([]Peer{lb01, moved, w1}, 1))
	publish(t, c, 2)
	setPeers(t, a, moved, w1)
	setPeers(t, w, lb01, moved)
	isMoved := func(e Event) bool {
		s, ok := e.(ReportSeen)
		return ok && s.Report.Node == "lb02" && s.Report.Incarnation == 2
	}
	a.await(t, mark, "lb02 from its new address", isMoved)
	a.await(t, mark, "lb02 alive at its new address", alive("lb02", true))

	setPeers(t, a, moved)
	removed := boottime.Now()
	a.Ask(arbiter.Request{ID: 1, To: "w1", Claim: "VI_1"})
	if a.Counts().Unsent == 0 {
		t.Error("a question to a removed member was sent")
	}
	a.await(t, a.mark(), "lb02 goes on", func(e Event) bool { // the events from before the removal are delivered first
		return isMoved(e) && e.(ReportSeen).Said.After(removed)
	})
	mark = a.mark()
	refused := a.Counts().NotMember
	await.That(t, "w1 speaks on and is refused", func() bool { return await.Seen(t, a.Counts().NotMember) > refused+5 })
	for _, e := range a.since(mark) {
		if about(e) == "w1" || strings.HasSuffix(pathOf(e), "w1") {
			t.Errorf("the removed w1 is still heard: %+v", e)
		}
	}

	// If the old member is put back at once, it is the same as before, although memberlist has never missed it.
	setPeers(t, a, moved, w1)
	mark = a.mark()
	a.await(t, mark, "w1 is heard again", report("w1", ""))
	await.That(t, "w1 alive again", func() bool {
		return slices.ContainsFunc(await.Seen(t, a.Members()), func(m Member) bool { return m.Name == "w1" && m.Alive })
	})
}

func pathOf(e Event) string {
	switch e := e.(type) {
	case ReportSeen:
		return e.Path.Via
	case Asked:
		return e.Path.Via
	case Answered:
		return e.Path.Via
	case MemberChanged, OtherCluster:
	}
	return ""
}

func TestSetPeersRefusesAndKeeps(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02", "w1")
	m, err := New(configOf(peers, 0))
	if err != nil {
		t.Fatal(err)
	}
	for name, wrong := range map[string][]Peer{
		"itself":       {peers[0]},
		"twice":        {peers[1], peers[1]},
		"no address":   {{Name: "lb02"}},
		"far too many": make([]Peer, maxMembers),
	} {
		if m.SetPeers(wrong) == nil {
			t.Errorf("%s: taken", name)
		}
	}
	if got := m.Members(); len(got) != 2 {
		t.Errorf("%d peers are left of 2", len(got))
	}
}

// The reports of remaining members arrive without a gap while other members are added and removed all the time.
func TestWhoStaysIsNotDisturbed(t *testing.T) {
	all := startAll(t, "lb01", "lb02", "w1")
	lb02, w1 := all[0].cfg.Peers[0], all[0].cfg.Peers[1]
	mark := all[0].mark()
	done := make(chan struct{})
	go func() { // another goroutine does the same
		defer close(done)
		for range 200 {
			_ = all[0].SetPeers([]Peer{lb02, w1}) // cannot fail, as the same call below shows
		}
	}()
	for range 200 {
		setPeers(t, all[0], lb02)
		setPeers(t, all[0], w1, lb02)
		pass(time.Millisecond)
	}
	<-done
	all[0].await(t, all[0].mark(), "a report of lb02 after it all", report("lb02", ""))
	var first, last, came uint64
	for _, e := range all[0].since(mark) {
		if s, ok := e.(ReportSeen); ok && report("lb02", "")(e) {
			if came++; came == 1 {
				first = s.Report.Seq
			}
			last = s.Report.Seq
		}
	}
	if said := last - first + 1; came < said*9/10 { // a busy machine may lose some
		t.Errorf("%d of %d reports of lb02 came", came, said)
	}
}

// A long report is not encoded five times a second for a peer that is down.
func TestBusy(t *testing.T) {
	now := time.Now()
	for _, row := range []struct {
		p    peer
		want bool
	}{
		{peer{}, false},
		{peer{sending: 1, alive: true}, true},
		{peer{refused: now.Add(-joinEvery / 2)}, true},
		{peer{refused: now.Add(-joinEvery)}, false},
		{peer{refused: now, alive: true}, false},
	} {
		if got := row.p.busy(now); got != row.want {
			t.Errorf("%+v is busy: %v", row.p, got)
		}
	}
}

// memberlist may learn of a member from a third one, or from a stream that has waited in a socket, after that member has died.
func TestHearsayRevivesNoSilentMember(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	m := start(t, configOf(peers, 0)).Mesh
	p := m.peer("lb02")
	m.mu.Lock()
	p.known, p.spoke = true, boottime.Now().Add(-time.Minute)
	m.mu.Unlock()
	m.changed(p.Name, p.Addr)
	if m.Members()[0].Alive {
		t.Error("lb02 is alive, although it has been silent for a minute")
	}
}
