package sim_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/arbiter/readiness"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/status"
)

// These tests read every answer on every member, do the deed, and compare with whether a client is served.

// clientNetwork is how the nodes can find out about their link to the clients.
type clientNetwork struct {
	sim.Site
	dropsAdverts bool
}

var (
	withRouter     = sim.Site{Router: true, MeshOnLink: true}
	clientNetworks = map[string]clientNetwork{
		"adverts and router": {Site: withRouter},
		"only adverts":       {},
		"only a router":      {Site: sim.Site{Router: true}, dropsAdverts: true},
		"only the mesh":      {Site: sim.Site{MeshOnLink: true}, dropsAdverts: true},
	}
)

// servingCluster returns a calm cluster in which n1 serves. The priorities are 150, 140 and 130.
func servingCluster(t *testing.T, seed uint64, shape sim.Shape, network clientNetwork) stage {
	t.Helper()
	shape.Steady = true
	s := stage{sim.NewWorld(seed, shape), t}
	s.Trace = true
	s.UseSite(network.Site)
	for _, h := range s.Hosts {
		h.Start()
	}
	if shape.Claims[0].Equal { // any node may come first
		s.once(20 * time.Second)
		if first := s.Host(s.Holders(0)[0]); first.Name != "n1" {
			first.HandOverTo("n1")
		}
	}
	s.await(20*time.Second, "n1")
	for _, from := range s.Hosts {
		for _, to := range s.Hosts {
			if network.dropsAdverts && from != to {
				s.Cut(from.Name, to.Name, sim.VRRP)
			}
		}
	}
	s.steady(5*time.Second, "n1")
	return s
}

func weighted(mode arbiter.Mode, nodes, weight int) sim.Shape {
	shape := sim.Plain(mode, nodes)
	shape.Claims[0].Weight = weight
	return shape
}

func (s stage) failf(format string, args ...any) {
	s.t.Helper()
	s.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), s.Timeline(*lines))
}

func (s stage) clientIsServed() bool { return slices.ContainsFunc(s.Hosts, (*sim.Host).ServesClients) }

// moves lets time pass, and returns the nodes that have got the claim meanwhile.
func (s stage) moves(length time.Duration) (takers []string) {
	s.t.Helper()
	last := s.Holders(0)
	for end := s.Now + length; s.Now < end; {
		s.once(20 * time.Millisecond)
		if now := s.Holders(0); len(now) > 0 && !slices.Equal(now, last) {
			takers = append(takers, now[0])
			last = now
		}
	}
	return takers
}

// settleTime is longer than any grace, and than the move that follows it.
const settleTime = 12 * time.Second

// servedIfPossible fails if a node could serve, and none does.
func (s stage) servedIfPossible() {
	s.t.Helper()
	if i := slices.IndexFunc(s.Hosts, (*sim.Host).CouldServe); i >= 0 && !s.clientIsServed() {
		s.failf("%s could serve, but %v holds and clients get nothing", s.Hosts[i].Name, s.Holders(0))
	}
}

// ailment is a kind of trouble on one host.
type ailment struct {
	weight      int  // of the tracked script
	needsURL    bool // the file has a health URL
	needsRouter bool // nothing else shows it, and only by a difference between the nodes
	set         func(s stage, h *sim.Host, on bool)
}

func failsCheck(_ stage, h *sim.Host, on bool) { h.Script(!on) }

func finding(code readiness.Code) ailment {
	return ailment{weight: -60, set: func(_ stage, h *sim.Host, on bool) { h.Impair(func(i *sim.Impairments) { i.Found[code] = on }) }}
}

var ailments = map[string]ailment{
	"a check without a weight": {set: failsCheck},
	"a negative weight":        {weight: -60, set: failsCheck},
	"a positive weight":        {weight: 60, set: failsCheck},
	"a health URL":             {weight: -60, needsURL: true, set: failsURL},
	"a masked unit":            finding(readiness.UnitMasked),
	"standby mode":             {weight: -60, set: func(_ stage, h *sim.Host, on bool) { h.SetStandby(on) }},
	"a dead port": {weight: -60, needsRouter: true, set: func(_ stage, h *sim.Host, on bool) {
		h.Impair(func(i *sim.Impairments) { i.DeadPort = on })
	}},
	"a missing route": {weight: -60, set: func(_ stage, h *sim.Host, on bool) {
		h.Impair(func(i *sim.Impairments) { i.LacksRoute = on })
	}},
}

// readAnswers compares what the members say with each other and with the truth. It returns the holder and its status; nil: there is none.
func (s stage) readAnswers() (*sim.Host, status.Snapshot) {
	s.t.Helper()
	judged, failover := s.WitnessStatus()
	if failover == nil {
		s.failf("the witness does not say whether a failover would work")
	}
	well := s.clientIsServed() && failover.Ready
	if judged.Verdict == health.OK && !well {
		s.failf("the witness says OK")
	}
	var holder *sim.Host
	var ofHolder status.Snapshot
	for _, h := range s.Hosts {
		is, _ := h.Status()
		if is.Failover.Ready != failover.Ready || is.Failover.Node != failover.Node {
			s.failf("%s says %q, and the witness %q", h.Name, is.Failover, failover)
		}
		if is.Verdict == health.OK && !well {
			s.failf("%s says OK", h.Name)
		}
		for _, next := range is.Claims[0].Next { // explain and --ready print these
			if (next.Refusal() == "") != s.Host(next.Name).CouldServe() {
				s.failf("%s is wrong about %+v", h.Name, next)
			}
		}
		if is.Claims[0].Phase == status.Held {
			holder, ofHolder = h, is
		}
	}
	return holder, ofHolder
}

// deed is something that happens to the holder. It returns whether the holder's status has said that another node would serve then.
type deed func(holder *sim.Host, said status.Snapshot) (promised bool)

// unwarned reports whether the question before a move has no warning.
func unwarned(said status.Snapshot) bool {
	next := said.Claims[0].Next[0]
	return next.Barred == "" && next.Finding == ""
}

var deeds = map[string]deed{
	"power failure": func(h *sim.Host, said status.Snapshot) bool {
		h.Crash()
		return said.Failover.Ready
	},
	"clean stop": func(h *sim.Host, said status.Snapshot) bool {
		h.Stop()
		return said.Stop.OK
	},
	"standby": func(h *sim.Host, said status.Snapshot) bool {
		h.SetStandby(true)
		return unwarned(said)
	},
	"handover": func(h *sim.Host, said status.Snapshot) bool {
		h.HandOver()
		return unwarned(said)
	},
	"failed check": func(h *sim.Host, said status.Snapshot) bool {
		h.Script(false)
		return said.Failover.Ready
	},
}

// doDeed reads the answers, and then sees whether they come true.
func (s stage) doDeed(do deed) {
	s.t.Helper()
	holder, said := s.readAnswers()
	if holder == nil {
		return
	}
	promised := do(holder, said)
	takers := s.moves(settleTime)
	if byAnother := s.clientIsServed() && !holder.ServesClients(); byAnother != promised {
		s.failf("another node serves: %t. %s has said %q and %+v", byAnother, holder.Name, said.Failover, said.Stop)
	}
	if promised && !slices.Equal(takers, []string{said.Failover.Node}) {
		s.failf("the VIP has gone to %v. %s has said %q", takers, holder.Name, said.Failover)
	}
	willing := func(next status.Candidate) bool { return next.Barred == "" }
	held := func() bool { return len(s.Holders(0)) > 0 }
	if slices.ContainsFunc(said.Claims[0].Next, willing) && !s.RunUntil(3*time.Second, held) {
		s.failf("an impaired node has to take a VIP that nobody better takes")
	}
}

// failBack reboots the preferred node with its trouble, and then repairs all nodes.
func (s stage) failBack(a ailment) {
	s.t.Helper()
	n1 := s.Hosts[0]
	n1.Stop()
	s.once(5 * time.Second)
	served := s.clientIsServed()
	n1.Start()
	if takers := s.moves(settleTime); served && !n1.CouldServe() && len(takers) > 0 {
		s.failf("the VIP has left a node that served, for %v", takers)
	}
	s.servedIfPossible()
	for _, h := range s.Hosts {
		a.set(s, h, false)
	}
	s.await(time.Minute, "n1")
}

// servingRow is one row of the table.
type servingRow struct {
	nodes   int
	ailing  []string
	network string
	deed    string // or "failback"
}

func servingRows(a ailment) (all []servingRow) {
	for _, nodes := range []int{2, 3} {
		for _, ailing := range [][]string{{"n1"}, {"n2"}, {"n1", "n2"}} {
			for _, network := range slices.Sorted(maps.Keys(clientNetworks)) {
				shows := clientNetworks[network].Router && len(ailing) < nodes
				if a.needsRouter && !shows {
					continue
				}
				for _, deed := range append(slices.Sorted(maps.Keys(deeds)), "failback") {
					all = append(all, servingRow{nodes, ailing, network, deed})
				}
			}
		}
	}
	return all
}

// playRows plays each so-manyth row of the table for one ailment, beginning at the first.
func playRows(t *testing.T, a ailment, first, every int) {
	t.Helper()
	for i, row := range servingRows(a) {
		if i%every != first%every {
			continue
		}
		mode := permitting[i/5%len(permitting)]
		t.Run(fmt.Sprint(mode, row), func(t *testing.T) {
			network := clientNetworks[row.network]
			network.HealthURL = a.needsURL
			s := servingCluster(t, uint64(i), weighted(mode, row.nodes, a.weight), network)
			if a.weight > 0 {
				s.once(10 * time.Second) // it has to pass on all nodes for a while
			}
			for _, name := range row.ailing {
				a.set(s, s.Host(name), true)
			}
			s.once(settleTime)
			s.servedIfPossible()
			s.tellsOutage(new(sim.History))
			if row.deed == "failback" {
				s.failBack(a)
			} else {
				s.doDeed(deeds[row.deed])
			}
		})
	}
}

// TestSimWhoServes plays the whole table in a search, or by hand. A check plays each seventh row, and other rows for each ailment.
func TestSimWhoServes(t *testing.T) {
	compute.Take(t)
	every := 7
	if load.Searching() || compute.ByHand() {
		every = 1
	}
	t.Log(replay(t.Name(), 1))
	for i, name := range slices.Sorted(maps.Keys(ailments)) {
		t.Run(name, func(t *testing.T) { playRows(t, ailments[name], i, every) })
		t.Run(name+" beside a backup in standby", func(t *testing.T) { playBesideStandby(t, ailments[name]) })
	}
	for _, weight := range []int{-5, 5} {
		t.Run(fmt.Sprint("an advisory check of weight ", weight), func(t *testing.T) { playAdvisory(t, weight) })
	}
	likeMasked := []readiness.Code{readiness.UnitNotLoaded, readiness.ServiceUnknown, readiness.RoleWarns, readiness.RehearsalFails}
	for _, code := range likeMasked {
		t.Run(string(code), func(t *testing.T) { playRows(t, finding(code), 0, 7) })
	}
}

// TestSimWhoServesInSomeRows is for those who cannot wait for the whole table.
func TestSimWhoServesInSomeRows(t *testing.T) {
	for i, name := range slices.Sorted(maps.Keys(ailments)) {
		t.Run(name, func(t *testing.T) { playRows(t, ailments[name], i, 23) })
	}
}

// The backup with the higher priority cannot serve, so the other one follows the holder.
func TestSimABrokenBackupIsPassedOver(t *testing.T) {
	masked := ailments["a masked unit"]
	rows := servingRows(masked)
	i := slices.IndexFunc(rows, func(row servingRow) bool {
		return row.nodes == 3 && slices.Equal(row.ailing, []string{"n2"})
	})
	playRows(t, masked, i, len(rows))
}

// A code that the product lacks needs one row. Every answer and every choice follows.
func TestSimANewKindOfTroubleIsOneRow(t *testing.T) {
	const code readiness.Code = "certificate-expired"
	readiness.Table[code] = readiness.Row{Level: readiness.Broken, Outage: true, Text: "the certificate of {1} has expired"}
	defer delete(readiness.Table, code)
	playRows(t, finding(code), 0, 11)
}

// TestSimServingStories turns random troubles on and off. After each change the answers are true, a node serves if one could, and the VIP
// comes to rest.
func TestSimServingStories(t *testing.T) {
	compute.Take(t)
	kinds := []string{"a negative weight", "a masked unit", "standby mode", "a dead port", "a missing route", "a health URL"}
	const clocksDriftApart = 32503106 // by more than a second between a move and the next look at the history
	for _, seed := range append(compute.Seeds(t, 50), clocksDriftApart) {
		passed := t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			network := clientNetwork{sim.Site{Router: true, MeshOnLink: seed&4 == 0, Fall: 1 + int(seed>>3&1)}, seed&16 == 0}
			network.HealthURL = true
			s := servingCluster(t, seed, weighted(permitting[seed&1], 2+int(seed>>1&1), -60), network)
			keepsPort := s.Hosts[s.Rand.IntN(len(s.Hosts))] // else a dead port looks like a router that is away
			var history sim.History
			for range 8 {
				for range 1 + s.Rand.IntN(3) {
					a, h := ailments[kinds[s.Rand.IntN(len(kinds))]], s.Hosts[s.Rand.IntN(len(s.Hosts))]
					mayAil := h != keepsPort || !a.needsRouter
					a.set(s, h, mayAil && s.Rand.IntN(3) == 0)
					s.once(time.Duration(s.Rand.Int64N(int64(4 * time.Second))))
				}
				s.once(settleTime)
				for _, h := range s.Hosts {
					h.Resume() // as the status advises after a failed start
				}
				s.once(35 * time.Second) // the longest pause between two starts
				s.servedIfPossible()
				s.readAnswers()
				s.tellsOutage(&history)
				if takers := s.moves(settleTime); len(takers) > 0 {
					s.failf("nothing has changed, and the VIP goes to %v", takers)
				}
			}
		})
		if !passed {
			t.Log(replay(t.Name(), seed))
		}
	}
}
