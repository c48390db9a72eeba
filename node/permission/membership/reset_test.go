package membership

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
)

func TestOnlyResetsAreTied(t *testing.T) {
	type kind func(epoch uint64, nodes ...byte) arbiter.Members
	of := func(mode arbiter.Mode, former ...string) kind {
		return func(epoch uint64, nodes ...byte) arbiter.Members {
			m := list(epoch, nodes...)
			m.Mode = mode
			m.Former = former
			return m
		}
	}
	byMajority, byWitness := of(arbiter.ModeQuorum, "n1"), of(arbiter.ModeLease, "n1")
	quorum, lease := of(arbiter.ModeQuorum), of(arbiter.ModeLease)
	for name, row := range map[string]struct {
		epoch      uint64
		one, other kind
		tied       bool
	}{
		"two resets":                             {2011, quorum, quorum, true},
		"two resets with different modes":        {2011, quorum, lease, true},
		"a reset, and a change after another":    {2012, byMajority, quorum, true},
		"the same at a witness":                  {2012, byWitness, lease, true},
		"a change after each of two resets":      {2012, byMajority, byMajority, true},
		"a newcomer's file":                      {0, quorum, quorum, false},
		"a newcomer's list at a wiped witness":   {1, lease, lease, false},
		"that list, after a repair":              {2, byWitness, lease, false},
		"changes before and after a wiped store": {2012, byWitness, byWitness, false},
	} {
		one, other := row.one(row.epoch, 1), row.other(row.epoch, 2)
		first := New("n1", row.one(0, 1), State{Members: one})
		second := New("n2", row.other(0, 2), State{Members: other})
		first.Learn(other)
		second.Learn(one)
		here, there := first.Draft().Members, second.Draft().Members
		switch {
		case row.tied && (here.Digest() != there.Digest() || here.Epoch <= row.epoch):
			t.Errorf("%s: the members go on with %v and %v", name, here, there)
		case !row.tied && (here.Digest() != one.Digest() || there.Digest() != other.Digest()):
			t.Errorf("%s: the lists were replaced by %v and %v", name, here, there)
		}
	}
}
