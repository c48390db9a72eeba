package explore

import (
	"slices"
	"time"

	"github.com/solovip/solovip/lab/tinyetcd"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/witness"
)

// store is the witness's etcd.
type store struct {
	world  *World
	off    bool
	data   tinyetcd.Records
	backup tinyetcd.Records
	watch  [nodes]bool // which nodes are told of changes
}

func newStore(w *World) *store { return &store{world: w, data: tinyetcd.Empty(1)} }

func (s *store) due() time.Time { return never }

func (s *store) tick() {}

// poll begins to tell the nodes of changes that are not told yet.
func (s *store) poll() {
	for i, h := range s.world.hosts {
		if h.node == nil {
			s.watch[i] = false
		} else if !s.watch[i] && s.reaches(i) {
			s.watch[i] = true
			s.tell(i, s.data.Observation)
		}
	}
}

func (s *store) reaches(i int) bool { return !s.off && !s.world.apart(i, w1) }

func (s *store) tell(to int, o witness.Observation) {
	s.world.send(message{from: w1, to: to, run: s.world.hosts[to].run, what: node.WitnessSeen{Observation: o}}, latency)
}

func (s *store) turns() []turn {
	if s.off {
		return []turn{{kind: start, a: w1}}
	}
	return []turn{{kind: crash, a: w1}, {kind: wipe, a: w1}, {kind: restore, a: w1}}
}

func (s *store) take(t turn) {
	s.watch = [nodes]bool{}
	switch t.kind { //nolint:exhaustive // all others end it
	case wipe:
		s.data = tinyetcd.Empty(1)
		s.world.check.Forgot()
	case restore:
		term := s.data.Term + 1 // the etcd has started again
		s.data = s.backup
		s.data.Term = term
		s.world.check.Forgot()
	case start:
		s.off = false
		s.data.Term++
	default:
		s.off = true
	}
}

// receive carries out a swap.
func (s *store) receive(m message) {
	op, ok := m.what.(request)
	if !ok || s.off {
		return
	}
	done := s.data.Fits(op.Swap)
	if done && op.Swap.Writes() {
		s.write(m.from, op.Swap)
	}
	s.world.send(message{from: w1, to: m.from, run: m.run, what: node.WitnessDone{ID: op.ID, Outcome: witness.Outcome{Done: done, Observation: s.data.Observation}}}, latency)
}

func (s *store) write(by int, swap witness.Swap) {
	news := s.data.Write(swap)
	for _, r := range swap.Claims {
		s.written(s.world.hosts[by], r)
	}
	for i := range s.watch {
		if s.watch[i] = s.watch[i] && s.reaches(i); s.watch[i] {
			s.tell(i, news)
		}
	}
}

// written has the checker judge the record of a release: whoever reads it may take the claim at once.
func (s *store) written(h *host, r witness.ClaimRecord) {
	s.world.note("the witness has %s: holder %s, token %d, released %t", r.Claim, r.Holder, r.Token, r.Released)
	if r.Released && r.Holder == h.name() && r.Token >= h.token {
		s.world.check.Released(s.world.age(), r.Claim, h.sighting())
	}
}

// owes reports whether a take of the node's present run may still happen, or has happened without its knowledge.
func (s *store) owes(h *host) bool {
	takes := func(r witness.ClaimRecord) bool {
		return r.Holder == h.name() && r.Incarnation == h.disk.Incarnation && !r.Released
	}
	if c := s.data.Claims[claimName]; takes(c.Record) && c.Version > h.seen {
		return true
	}
	return slices.ContainsFunc(slices.Concat(s.world.flight, s.world.held), func(m message) bool {
		op, ok := m.what.(request)
		return ok && slices.ContainsFunc(op.Swap.Claims, takes) && s.data.Fits(op.Swap)
	})
}
