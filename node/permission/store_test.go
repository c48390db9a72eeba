package permission

import (
	"maps"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/witness"
)

// store is a witness that answers at once.
type store struct {
	revision int64
	members  witness.Versioned[arbiter.Members]
	nodes    map[string]witness.Versioned[witness.NodeRecord]
	claims   map[string]witness.Versioned[witness.ClaimRecord]
}

func newStore(m arbiter.Members) *store {
	return &store{revision: 9, members: witness.Versioned[arbiter.Members]{Version: 9, Record: m}, nodes: map[string]witness.Versioned[witness.NodeRecord]{}}
}

func (s *store) observe() witness.Observation {
	s.revision = max(s.revision, s.members.Version)
	return witness.Observation{ClusterID: 1, Revision: s.revision, Complete: true, Members: s.members, Nodes: maps.Clone(s.nodes), Claims: s.claims}
}

// play runs a keeper without claims against the witness for a time, and returns how often the keeper has asked.
func (s *store) play(k *Keeper, now time.Time, length time.Duration) (asked int) {
	if k.started.IsZero() {
		k.Start(now)
	}
	for end := now.Add(length); now.Before(end); now = now.Add(10 * time.Millisecond) {
		k.Settle(now)
		op, due := k.lease.Poll(now)
		if !due {
			continue
		}
		asked++
		k.emit(AskWitness{op})
		done := op.Swap.IfMembers == nil || *op.Swap.IfMembers == s.members.Version
		for name, version := range op.Swap.IfNodes {
			done = done && s.nodes[name].Version == version
		}
		if done && op.Swap.Writes() {
			s.revision++
			for _, r := range op.Swap.Nodes {
				s.nodes[r.Node] = witness.Versioned[witness.NodeRecord]{Version: s.revision, Record: r}
			}
		}
		if done && len(op.Swap.Claims) > 0 {
			s.claims = maps.Clone(s.claims)
			for _, r := range op.Swap.Claims {
				s.claims[r.Claim] = witness.Versioned[witness.ClaimRecord]{Version: s.revision, Record: r}
			}
		}
		k.WitnessDone(now, op.ID, witness.Outcome{Done: done, Observation: s.observe()}, nil, false)
	}
	return asked
}
