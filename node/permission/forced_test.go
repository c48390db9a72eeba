package permission_test

import (
	"slices"
	"testing"

	"github.com/solovip/solovip/arbiter"
)

// These tests pin rule S19 of docs/internals/safety.md.

// holdsByForce takes "web" by an operator's word, and renews it from then on.
func holdsByForce(r *rig) {
	forced(r)
	token := r.takenToken()
	fromNowOn(func(r *rig) { r.web.Renew(r.now, token, 100) })(r)
}

func resets(r *rig) { r.Reset() }

func TestWhatAForcedTakeoverPermits(t *testing.T) {
	check(t, grantedBy, stories[arbiter.By]{
		{"there is no other permission", quorumPair, do(up, forced), arbiter.ByWord},
		{"votes last as long", quorumPair, do(up, forced, adopts), arbiter.ByPromises},
		{"it was not renewed", quorumPair, do(up, forced, pass(hold)), arbiter.ByNothing},
		{"expired votes still show after it", quorumPair, do(up, adopts, pass(tick), forced, pass(hold)), arbiter.ByPromises},
		{"a mode without permission", vetoPair, do(up, forced), arbiter.ByNothing},
	})
	check(t, permitted, stories[bool]{{"that mode needs none", vetoPair, up, true}})
}

func TestWhenAForcedTakeoverEnds(t *testing.T) {
	cutOff := do(starts, pass(2*wait), holdsByForce, pass(second))
	bothRefuse := do(refuses("n2"), refuses("w1"))
	back := do(cutOff, hears("n2", "w1"))
	renewing := fromNowOn(func(r *rig) { r.renewsAtEtcd("n2", thisRun) })
	slowRenewals := during(2*wait, peerRecord(10*second, 3))
	wrong := do(up, peerLeases, renewing, holdsByForce)
	check(t, func(r *rig) bool { return !r.web.Vouched(r.now) }, stories[bool]{
		{"nobody is back", quorumPair, do(cutOff, pass(2*wait)), false},
		{"a mode without permission", vetoPair, cutOff, false},
		{"votes are back", quorumPair, do(cutOff, votes("n2"), pass(second)), true},
		{"votes at a first start", quorumPair.fresh(), do(cutOff, votes("n2"), pass(second)), false},
		{"votes for a new member", quorumPair.after("n2"), do(starts, holdsByForce, votes("n2"), pass(second)), false},
		{"votes for an old member of a new list", quorumPair.after("n1"), do(starts, holdsByForce, votes("n2"), pass(second)), true},
		{"a majority is back, and refuses", quorumPair, do(back, during(3*wait, bothRefuse)), true},
		{"it may refuse because it has just started", quorumPair, do(back, during(wait, bothRefuse)), false},
		{"a minority is back, and refuses", quorumPair, do(back, during(3*wait, refuses("n2"))), false},
		{"one that refuses is not heard", quorumPair, do(cutOff, hears("n2"), during(3*wait, bothRefuse)), false},
		{"those that refuse were never off", quorumPair, do(up, holdsByForce, during(3*wait, bothRefuse)), false},
		{"the holder renews", leasePair, do(wrong, pass(wait+second)), true},
		{"a slow holder has stopped renewing", leasePair, do(up, peerLeases, holdsByForce, slowRenewals, pass(2*wait)), false},
		{"not for a whole wait yet", leasePair, do(wrong, pass(wait)), false},
		{"not for a whole wait since a silence", leasePair, do(wrong, etcdAway, pass(2*wait), etcdBack, pass(2*second)), false},
	})
}

// The refusals are kept in a map, so the story is played in many orders.
func TestOneMemberThatIsBackCanEndAForcedTakeover(t *testing.T) {
	for _, back := range slices.Repeat([]string{"n2", "w1"}, 4) {
		r := quorumPair.prepare(t)
		do(up, holdsByForce, pass(tick), restarts(back), pass(2*wait), refuses("n2"), refuses("w1"), renews)(r)
		want(r, "it lasts although "+back+" is back", r.web.Vouched(r.now), false)
	}
}

func TestWhichBarsAForcedTakeoverLifts(t *testing.T) {
	type lifted struct{ toTake, toHold bool }
	nextAgreed := agrees("n1 n2 n3 w1", "n2 n3")
	votesBack := do(holdsByForce, votes("n2"), pass(second))
	check(t, func(r *rig) lifted { return lifted{barToTake(r) == "", barToHold(r) == ""} }, stories[lifted]{
		{"a first start without it", quorumPair.fresh(), starts, lifted{}},
		{"a first start", quorumPair.fresh(), do(starts, forced), lifted{true, true}},
		{"the members have agreed on a list since", quorumPair, do(up, forced, nextAgreed), lifted{toHold: true}},
		{"the same, and nothing is held by it", quorumPair, do(up, forced, givesBack, nextAgreed), lifted{}},
		{"it covers the file until the witness answers", leasePair.fresh(), do(etcdAway, up, votesBack), lifted{true, true}},
	})
	strays := do(dies("n2"), pass(2*second), speaksElsewhere("n2"))
	check(t, outside, stories[string]{
		{"nobody is outside while it lasts", quorumPair, do(up, holdsByForce, strays), ""},
		{"that ends with a lease", leasePair, do(up, votesBack, strays), "n2"},
		{"that ends with votes", quorumPair.fresh(), do(up, votesBack, strays), "n2"},
	})
}
