package mesh

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/testing/await"
)

// patience is how long a test waits for something that must happen. It measures nothing: the machines that run
// tests are busy.
const patience = 20 * time.Second

var testKey = bytes.Repeat([]byte{7}, keyBytes)

// recorder has the events of one member, and its log messages from Info up.
type recorder[E any] struct {
	mu     sync.Mutex // guards events, and the writes to log
	events []E
	log    bytes.Buffer
	more   chan struct{} // closed and replaced with each event
}

func newRecorder[E any]() *recorder[E] { return &recorder[E]{more: make(chan struct{})} }

func (r *recorder[E]) record(e E) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, e)
	close(r.more)
	r.more = make(chan struct{})
}

func (r *recorder[E]) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(b)
}

func (r *recorder[E]) logged() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.String()
}

// mark returns the number of events so far. await can start there.
func (r *recorder[E]) mark() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.events)
}

// since returns the events from a mark on.
func (r *recorder[E]) since(mark int) []E {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.events[mark:])
}

// await returns the first wanted event after a mark.
func (r *recorder[E]) await(t *testing.T, mark int, what string, want func(E) bool) E {
	t.Helper()
	deadline := time.After(patience)
	for next := mark; ; {
		r.mu.Lock()
		events, more := r.events, r.more
		r.mu.Unlock()
		for ; next < len(events); next++ {
			if want(events[next]) {
				return events[next]
			}
		}
		select {
		case <-more:
		case <-deadline:
			t.Fatalf("waited %v in vain for: %s; log:\n%s", patience, what, r.logged())
		}
	}
}

func alive(name string, is bool) func(Event) bool {
	return func(e Event) bool { return e == MemberChanged{Name: name, Alive: is} }
}

func report(node, via string) func(Event) bool {
	return func(e Event) bool {
		s, ok := e.(ReportSeen)
		return ok && s.Report.Node == node && s.Path.Via == via
	}
}

// member is one Mesh under test.
type member struct {
	*Mesh
	*recorder[Event]
	stop context.CancelFunc
	done chan error
}

// start runs a Mesh until the test ends.
func start(t *testing.T, cfg Config) *member {
	t.Helper()
	m := &member{recorder: newRecorder[Event](), done: make(chan error, 1)}
	cfg.Deliver = m.record
	cfg.Logger = slog.New(slog.NewTextHandler(m.recorder, nil))
	var err error
	m.Mesh, err = New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	m.stop = stop
	go func() { m.done <- m.Run(ctx) }()
	t.Cleanup(func() { m.end(t) })
	return m
}

// end stops the member and waits until Run has returned.
func (m *member) end(t *testing.T) {
	t.Helper()
	m.stop()
	select {
	case err := <-m.done:
		if err != nil {
			t.Errorf("Run: %v", err)
		}
		m.done <- nil
	case <-time.After(patience):
		t.Error("Run does not return")
	}
}

// meshPort is outside the range from which the kernel chooses ports for outgoing connections. A port in that
// range may be occupied for a minute after an earlier connection.
const meshPort = 7946

// placesTaken is how often loopbackPeers has given addresses away.
var placesTaken atomic.Uint32

// loopbackPeers returns members on loopback addresses that no other test uses, in this process or another.
// There are some free addresses after the last one.
func loopbackPeers(t *testing.T, names ...string) []Peer {
	t.Helper()
	const places, most = 31, 8 // a call takes most of them
	if len(names) >= most {
		t.Fatalf("%d members; there is room for %d", len(names), most-1)
	}
	first := 1 + most*((placesTaken.Add(1)-1)%places)
	pid := os.Getpid()
	var peers []Peer
	for i, name := range names {
		peers = append(peers, Peer{name, netip.AddrFrom4([4]byte{127, byte(1 + pid/250%250), byte(1 + pid%250), byte(first + uint32(i))})})
	}
	return peers
}

// configOf returns the configuration of the i-th of the members.
func configOf(peers []Peer, i int) Config {
	return Config{
		Name: peers[i].Name, Cluster: "edge", Keys: OneKey(testKey),
		Bind:   netip.AddrPortFrom(peers[i].Addr, meshPort),
		Peers:  slices.Delete(slices.Clone(peers), i, i+1),
		Logger: slog.New(slog.DiscardHandler), Deliver: func(Event) {},
	}
}

// startAll starts a cluster and waits until all members hear each other by all paths.
func startAll(t *testing.T, names ...string) []*member {
	t.Helper()
	peers := loopbackPeers(t, names...)
	var all []*member
	for i := range peers {
		m := start(t, configOf(peers, i))
		publish(t, m, 1)
		all = append(all, m)
	}
	for _, m := range all {
		for _, p := range m.cfg.Peers {
			m.await(t, 0, m.cfg.Name+" sees "+p.Name+" alive", alive(p.Name, true))
			for _, q := range m.cfg.Peers {
				via := ""
				if q.Name != p.Name {
					via = q.Name
				}
				m.await(t, 0, m.cfg.Name+" hears "+p.Name+" via "+via, report(p.Name, via))
			}
		}
	}
	return all
}

func publish(t *testing.T, m *member, incarnation uint64, claims ...arbiter.ClaimReport) {
	t.Helper()
	if err := m.Publish(arbiter.Report{Incarnation: incarnation, Mode: arbiter.ModeVeto, Claims: claims}); err != nil {
		t.Fatal(err)
	}
}

func TestNewRefuses(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02", "w1")
	for _, row := range []struct {
		name  string
		spoil func(*Config)
		want  string
	}{
		{"no name", func(c *Config) { c.Name = "" }, "the name of the local member is empty"},
		{"no cluster", func(c *Config) { c.Cluster = "" }, "the name of the cluster is empty"},
		{"no address", func(c *Config) { c.Bind = netip.AddrPort{} }, "not the address of a host"},
		{"any address", func(c *Config) { c.Bind = netip.MustParseAddrPort("0.0.0.0:7946") }, "not the address of a host"},
		{"a link-local address", func(c *Config) { c.Bind = netip.MustParseAddrPort("[fe80::1%eth0]:7946") }, "zone"},
		{"no port", func(c *Config) { c.Bind = netip.AddrPortFrom(peers[0].Addr, 0) }, "(mesh_port) is not set"},
		{"a peer of the same name", func(c *Config) { c.Peers[0].Name = "lb01" }, "same name or address as another member"},
		{"a peer at the same address", func(c *Config) { c.Peers[1].Addr = c.Peers[0].Addr }, "same name or address as another member"},
		{"a peer without an address", func(c *Config) { c.Peers[1].Addr = netip.Addr{} }, "not the address of a host"},
		{"too many peers", func(c *Config) { c.Peers = make([]Peer, maxMembers) }, "the limit is 64"},
		{"no key", func(c *Config) { c.Keys = Keys{} }, "insecure on"},
		{"a key too short", func(c *Config) { c.Keys = OneKey(testKey[:15]) }, "key is 15 bytes long"},
		{"a hectic interval", func(c *Config) { c.Interval = time.Millisecond }, "must be between 10ms"},
		{"nobody to deliver to", func(c *Config) { c.Deliver = nil }, "Config.Deliver"},
	} {
		t.Run(row.name, func(t *testing.T) {
			cfg := configOf(peers, 0)
			row.spoil(&cfg)
			if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), row.want) {
				t.Errorf("got %v, want an error with %q", err, row.want)
			}
		})
	}
}

func TestMembersHearEachOtherByAllPaths(t *testing.T) {
	all := startAll(t, "lb01", "lb02", "w1")
	mark := all[1].mark()
	publish(t, all[0], 1, arbiter.ClaimReport{Claim: "VI_1", State: "MASTER", Holds: true, Token: 12, Priority: 150})
	for _, via := range []string{"", "w1"} {
		all[1].await(t, mark, "the claim of lb01 via "+via, func(e Event) bool {
			s, ok := e.(ReportSeen)
			if !ok || s.Report.Node != "lb01" || s.Path.Via != via {
				return false
			}
			c, ok := s.Report.Claim("VI_1")
			return ok && c.Holds && c.Token == 12
		})
	}
	for _, m := range all[1].Members() {
		if !m.Alive || m.Since.IsZero() || m.Heard.IsZero() {
			t.Errorf("lb02 shows %+v, want it alive and heard", m)
		}
	}
	// Reports are repeated as signs of life. Each one is newer than the previous one by the same path.
	newest := map[string]stamp{}
	for _, e := range all[1].since(0) {
		if s, ok := e.(ReportSeen); ok {
			key := s.Report.Node + " " + s.Path.String()
			if now := stampOf(s.Report); newest[key] != (stamp{}) && !now.newer(newest[key]) {
				t.Errorf("%s: %+v after %+v", key, now, newest[key])
			}
			newest[key] = stampOf(s.Report)
		}
	}
}

func TestQuestionIsDeliveredOnceAndAnswered(t *testing.T) {
	all := startAll(t, "lb01", "lb02", "w1")
	for id := range uint64(20) {
		all[0].Ask(arbiter.Request{ID: id, Kind: arbiter.RequestHolds, To: "lb02", Claim: "VI_1"})
		asked := all[1].await(t, 0, "the question", func(e Event) bool {
			a, ok := e.(Asked)
			return ok && a.Request.ID == id
		}).(Asked)
		if q := asked.Request; q.From != "lb01" || q.Kind != arbiter.RequestHolds || q.Claim != "VI_1" {
			t.Errorf("asked %+v", q)
		}
		all[1].Answer(arbiter.Answer{ID: id, To: "lb01", Claim: "VI_1", Yes: true, Token: 3})
		got := all[0].await(t, 0, "the answer", func(e Event) bool {
			a, ok := e.(Answered)
			return ok && a.Answer.ID == id
		}).(Answered)
		if a := got.Answer; a.From != "lb02" || !a.Yes || a.Token != 3 {
			t.Errorf("answered %+v", a)
		}
	}
	// When it is asked again with the same ID, it answers again, but does not deliver the request again.
	mark := all[0].mark()
	all[0].Ask(arbiter.Request{ID: 7, Kind: arbiter.RequestHolds, To: "lb02", Claim: "VI_1"})
	all[0].await(t, mark, "the answer again", func(e Event) bool { _, ok := e.(Answered); return ok })
	all[0].await(t, mark, "the answer again, relayed", func(e Event) bool {
		a, ok := e.(Answered)
		return ok && a.Path.Via == "w1"
	})
	count := map[uint64]int{}
	for _, e := range all[1].since(0) {
		if a, ok := e.(Asked); ok {
			count[a.Request.ID]++
		}
	}
	for id, n := range count {
		if n != 1 {
			t.Errorf("question %d was delivered %d times", id, n)
		}
	}
	for _, e := range all[2].since(0) {
		switch e.(type) {
		case Asked, Answered:
			t.Errorf("the relay was delivered what was not for it: %+v", e)
		case ReportSeen, MemberChanged, OtherCluster: // as everywhere
		}
	}
}

func TestAskBeforeUpAndToNobodyIsDropped(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	m, err := New(configOf(peers, 0))
	if err != nil {
		t.Fatal(err)
	}
	m.Ask(arbiter.Request{ID: 1, To: "lb02", Claim: "VI_1"})
	m.Ask(arbiter.Request{ID: 2, To: "nobody", Claim: "VI_1"})
	m.Ask(arbiter.Request{ID: 3, To: "lb01", Claim: "VI_1"})
	m.Answer(arbiter.Answer{ID: 4, To: "lb02", Claim: "VI_1"})
	if got := m.Counts().Unsent; got != 4 {
		t.Errorf("%d unsent, want 4", got)
	}
}

func TestOrderlyStopIsSeenAtOnce(t *testing.T) {
	all := startAll(t, "lb01", "lb02", "w1")
	mark := all[1].mark()
	before := time.Now()
	all[0].end(t)
	all[1].await(t, mark, "the report that says it leaves", func(e Event) bool {
		s, ok := e.(ReportSeen)
		return ok && s.Report.Node == "lb01" && s.Report.Leaving
	})
	all[1].await(t, mark, "lb01 gone", alive("lb01", false))
	t.Logf("stop to gone, as lb02 sees it: %v", time.Since(before))
	for _, e := range all[1].since(mark) {
		if s, ok := e.(ReportSeen); ok && s.Report.Node == "lb01" && s.Path.Via == "" && s.Report.Leaving {
			mark = -1
		} else if ok && s.Report.Node == "lb01" && s.Path.Via == "" && mark < 0 {
			t.Error("lb01 said that it leaves, and then that it does not")
		}
	}
	// memberlist's own goroutines may need a probe or two to end; ours have ended.
	all[1].end(t)
	all[2].end(t)
	await.That(t, "no goroutine of memberlist is left", func() bool {
		buf := make([]byte, 1<<20)
		return !bytes.Contains(await.Seen(t, buf[:runtime.Stack(buf, true)]), []byte("hashicorp/memberlist."))
	})
}

func TestRestartWithLostIncarnationIsHeard(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	lb02 := start(t, configOf(peers, 1))
	publish(t, lb02, 1)
	first := start(t, configOf(peers, 0))
	publish(t, first, 9)
	lb02.await(t, 0, "lb01", report("lb01", ""))
	await.That(t, "memberlist has joined lb01", func() bool { // a join that ends after the stop would list lb01 again
		lb02.Mesh.mu.Lock()
		defer lb02.Mesh.mu.Unlock()
		return lb02.listed(lb02.peer("lb01"))
	})
	mark := lb02.mark()
	first.end(t)
	lb02.await(t, mark, "lb01 gone", alive("lb01", false)) // otherwise its return would not be reported
	mark = lb02.mark()
	second := start(t, configOf(peers, 0))
	publish(t, second, 2)
	lb02.await(t, mark, "lb01 after its restart", func(e Event) bool {
		s, ok := e.(ReportSeen)
		return ok && s.Report.Node == "lb01" && !s.Report.Leaving && s.Report.Incarnation == 10
	})
	lb02.await(t, mark, "lb01 alive again", alive("lb01", true))
	await.That(t, "lb01 logs it", func() bool {
		return strings.Contains(await.Seen(t, second.logged()), "a peer remembers a higher start counter")
	})
}

func TestReportTooLongForAPacketGoesThrough(t *testing.T) {
	all := startAll(t, "lb01", "lb02", "w1")
	var claims []arbiter.ClaimReport
	for i := range maxClaims {
		claims = append(claims, arbiter.ClaimReport{Claim: fmt.Sprintf("VI_%04d", i), State: "BACKUP", Priority: 100})
	}
	mark := all[1].mark()
	publish(t, all[0], 1, claims...)
	for _, via := range []string{"", "w1"} {
		all[1].await(t, mark, "all the claims of lb01 via "+via, func(e Event) bool {
			s, ok := e.(ReportSeen)
			return ok && s.Report.Node == "lb01" && s.Path.Via == via && len(s.Report.Claims) == maxClaims
		})
	}
	if err := all[0].Publish(arbiter.Report{Claims: append(claims, claims[0])}); err == nil {
		t.Error("a report beyond the bounds was taken")
	}
	if err := all[0].Publish(arbiter.Report{Claims: []arbiter.ClaimReport{{Claim: "VI_\xff"}}}); err == nil {
		t.Error("a claim whose name JSON would change was taken")
	}
}

// A member gets a long list of claims only once, but each report has them. That also holds for a change, for a
// member that has lost the list by a restart, and for reports that a third member passes on.
func TestLongListOfClaimsIsSentOnce(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02", "w1")
	lb01, lb02, w1 := start(t, configOf(peers, 0)), start(t, configOf(peers, 1)), start(t, configOf(peers, 2))
	publish(t, lb02, 1)
	publish(t, w1, 1)
	claims := reportOf("lb01", maxClaims).Claims
	arrives := func(at *member, what string) {
		t.Helper()
		for _, via := range []string{"", "w1"} {
			at.await(t, at.mark(), what+" via "+via, func(e Event) bool {
				s, ok := e.(ReportSeen)
				return ok && s.Report.Node == "lb01" && s.Path.Via == via && slices.Equal(s.Report.Claims, claims)
			})
		}
	}
	known := func() bool { // by both others
		lb01.Mesh.mu.Lock()
		defer lb01.Mesh.mu.Unlock()
		return !slices.ContainsFunc(*lb01.peers.Load(), func(p *peer) bool { return !slices.Contains(p.lists.numbers, lb01.own.List) })
	}
	publish(t, lb01, 1, claims...)
	await.That(t, "the list is known", known)
	arrives(lb02, "a report without the list")

	claims = slices.Clone(claims)
	claims[7].State = "MASTER"
	publish(t, lb01, 1, claims...)
	arrives(lb02, "the change")

	lb02.end(t)
	lb02 = start(t, configOf(peers, 1))
	publish(t, lb02, 2)
	arrives(lb02, "the list after a restart")
	await.That(t, "the list is known again", known)
}

// The list of a large cluster's members does not fit into a packet.
func TestAnswerTooLongForAPacketGoesThrough(t *testing.T) {
	all := startAll(t, "lb01", "lb02", "w1")
	list := &arbiter.Members{Epoch: 3}
	for i := range maxMembers {
		list.List = append(list.List, arbiter.Member{Name: fmt.Sprintf("balancer-%02d.example.org", i), Address: all[0].cfg.Bind.Addr()})
	}
	all[0].Ask(arbiter.Request{ID: 1, Kind: arbiter.RequestMembers, To: "lb02", Claim: arbiter.AboutMembers})
	all[1].await(t, 0, "the question", func(e Event) bool { _, ok := e.(Asked); return ok })
	all[1].Answer(arbiter.Answer{ID: 1, To: "lb01", Claim: arbiter.AboutMembers, Members: list})
	for _, via := range []string{"", "w1"} {
		all[0].await(t, 0, "the list via "+via, func(e Event) bool {
			a, ok := e.(Answered)
			return ok && a.Path.Via == via && len(a.Answer.Members.List) == maxMembers
		})
	}
}

func TestSlowDelivererLosesEventsAndNothingElse(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	release := make(chan struct{})
	cfg := configOf(peers, 0)
	cfg.Deliver = func(Event) { <-release }
	m, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- m.Run(ctx) }()
	for id := range uint64(maxEvents + 2) { // one more than can be queued and delivered
		m.receive(m.peer("lb02"), envelope{body: encode(message{kind: kindRequest, From: "lb02", Request: &arbiter.Request{
			ID: id, From: "lb02", To: "lb01", Claim: "VI_1",
		}})}, fresh.Verdict{Proven: true, Said: boottime.Now()}, configured)
	}
	lb02 := start(t, configOf(peers, 1))
	publish(t, lb02, 1)
	lb02.await(t, 0, "lb01 joins although nobody takes its events", alive("lb01", true))
	close(release)
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if m.Counts().Undelivered == 0 {
		t.Error("dropped events were not counted")
	}
}
