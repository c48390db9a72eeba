package permission_test

import (
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/permission"
	"github.com/solovip/solovip/witness"
)

// These tests pin how the Keeper uses a lease: rules S2, S5 and S14 of docs/internals/safety.md.

func TestWhenTheWitnessIsSilent(t *testing.T) {
	check(t, func(r *rig) bool { return r.Silent(r.now) }, stories[bool]{
		{"it has never answered", leasePair, starts, true},
		{"it was not asked", leasePair, do(up, freeze(second)), false},
		{"an error right after an answer", leasePair, do(up, swapsNow, etcdAway, swapsNow), false},
		{"errors for longer than a period", leasePair, do(up, losesEtcd), true},
	})
}

func TestWhenTheWitnessIsAsked(t *testing.T) {
	has := func(r *rig) { r.web.Has(r.now, []string{vip}) }
	idle := do(up, leases, swapsNow, mark)
	check(t, count[permission.AskWitness], stories[int]{
		{"not before the start", leasePair, sends, 0},
		{"at the start", leasePair, do(starts, sends), 1},
		{"also if the file has a bucket", leasePair.withSettings(withBucket), do(starts, sends), 1},
		{"not by a witness", leasePair.as("w1"), up, 0},
		{"not in mode quorum", quorumPair, do(up, has), 0},
		{"at once after a release", leasePair, do(idle, released("n2", 2), sends), 1},
		{"at once for a new address", leasePair, do(idle, has, sends), 1},
		{"not for the same address", leasePair, do(getsVIP, idle, has, sends), 0},
		{"at once for who last ran a service", leasePair, do(idle, inquires, sends), 1},
	})
}

func TestWhenALeaseIsTaken(t *testing.T) {
	third := obtainsAs(permission.Wish{Before: 2})
	offered := recorded(witness.ClaimRecord{Released: true, To: "n1"})
	check(t, grantedBy, stories[arbiter.By]{
		{"nothing was asked for", leasePair, up, arbiter.ByNothing},
		{"it is free", leasePair, do(up, obtains, pass(tick)), arbiter.ByLease},
		{"others go first", leasePair, do(up, third, pass(tick)), arbiter.ByNothing},
		{"it was released to this node", leasePair, do(up, offered, third, pass(tick)), arbiter.ByLease},
		{"the holder's lease may still last", leasePair, do(up, peerLeases, third, pass(wait-tick)), arbiter.ByNothing},
		{"the holder's lease has expired", leasePair, do(up, peerLeases, third, pass(wait)), arbiter.ByLease},
		{"the claim was taken by votes", leasePair, do(up, holds, pass(second)), arbiter.ByLease},
		{"a peer turns out to use another etcd", leasePair, do(up, obtains, peerUses(2), obtains, pass(tick)), arbiter.ByNothing},
	})
}

func TestWhatTheWitnessShowsOfAClaim(t *testing.T) {
	type shown struct {
		state  arbiter.LeaseState
		holder string
	}
	question := func(r *rig) shown {
		record := r.web.Record(r.now)
		return shown{record.Lease.State, record.Holder}
	}
	check(t, question, stories[shown]{
		{"the peer holds", leasePair, do(up, peerLeases), shown{arbiter.LeaseWaiting, "n2"}},
		{"the peer has released", leasePair, do(up, peerReleases), shown{arbiter.LeaseFree, ""}},
		{"it is silent", leasePair, do(up, losesEtcd), shown{arbiter.LeaseSilent, ""}},
		{"a lease outlasts the silence", leasePair, do(up, leases, losesEtcd), shown{arbiter.LeaseMine, ""}},
	})
}

func TestWhichRecordsAreNews(t *testing.T) {
	unseen := func(r *rig) {
		r.etcd.Write(witness.Swap{Claims: []witness.ClaimRecord{{Claim: "web", Holder: "n2", Token: 4}}})
	}
	type known struct{ version, observation bool }
	question := func(r *rig) known {
		return known{r.web.Seen(r.etcd.Claims["web"].Version), r.Knows(r.etcd.Observation)}
	}
	check(t, question, stories[known]{
		{"seen", leasePair, do(up, peerLeases), known{true, true}},
		{"not seen", leasePair, do(up, peerLeases, unseen), known{false, false}},
		{"mode quorum has no use for it", quorumPair, do(up, unseen), known{false, true}},
	})
}

func TestWhatTheWitnessStillHasToHear(t *testing.T) {
	leased := do(up, leases, swapsNow)
	check(t, func(r *rig) bool { return r.web.Behind(r.now) }, stories[bool]{
		{"a holding by lease", leasePair, leased, false},
		{"a holding by votes", leasePair, do(up, adopts), true},
		{"a holding whose lease has expired", leasePair, do(leased, freeze(hold)), true},
		{"a holding while it is silent", leasePair, do(up, losesEtcd, adopts), false},
	})
	check(t, func(r *rig) bool { return r.web.Releasing(r.now) }, stories[bool]{
		{"a release", leasePair, do(leased, givesBack), true},
		{"a confirmed release", leasePair, do(leased, givesBack, pass(tick)), false},
		{"a release while it is silent", leasePair, do(leased, losesEtcd, givesBack), false},
		{"the release of an expired lease", leasePair, do(leased, givesBack, freeze(hold)), false},
	})
	check(t, func(r *rig) bool { return r.web.Owed(r.now) }, stories[bool]{
		{"a stop with nothing under way", leasePair, do(up, stopping), false},
		{"a stop during a release", leasePair, do(leased, givesBack, stopping), true},
		{"a stop during a take", leasePair, do(up, obtains, sends, stopping), true},
		{"a stop waits for one period only", leasePair, do(leased, givesBack, stopping, freeze(renew)), false},
	})
}

func TestAClaimInUseIsNotReleasedAsAbandoned(t *testing.T) {
	own := do(recorded(witness.ClaimRecord{Holder: "n1"}), pass(second))
	check(t, func(r *rig) bool { return r.etcd.Claims["web"].Record.Released }, stories[bool]{
		{"abandoned", leasePair, do(up, own), true},
		{"held by votes", leasePair, do(up, adopts, own), false},
	})
}

// peerLeavesVote stops n2, which leaves a lasting vote.
func peerLeavesVote(r *rig) {
	r.reports["n2"].Left = true
	r.stops("n2")
}

func TestWhatIsLeftToTheNextProgram(t *testing.T) {
	type left struct {
		votes   time.Duration
		refused bool
	}
	question := func(r *rig) left {
		_, promised, err := r.web.Kept(r.now, 5)
		return left{r.in(promised), err != nil}
	}
	check(t, question, stories[left]{
		{"votes", quorumPair, do(up, adopts), left{hold, false}},
		{"expired votes", quorumPair, do(up, adopts, pass(hold)), left{0, true}},
		{"a forced takeover", quorumPair, do(up, forced), left{never, true}},
		{"a mode without permission", vetoPair, do(up, forced), left{never, false}},
		{"a lease beside a lasting vote", leasePair, do(up, leases, peerLeavesVote), left{never, false}},
	})
}
