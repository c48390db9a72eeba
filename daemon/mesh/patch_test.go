package mesh

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/load"
)

// sentTo returns the last list of a series as it arrives at a peer.
func sentTo(t *testing.T, s series, known knownLists) passedOn {
	t.Helper()
	own := passedOn{Report: arbiter.Report{Node: "lb01", Claims: s.claims}, List: s.last}
	reports := encodeReports([]passedOn{own})
	reports.own = s
	packets, streams := packReports(outgoing{From: "lb01"}, reports.to("lb02", everybody, known, false))
	arrived, err := parse(slices.Concat(packets, streams)[0])
	if err != nil {
		t.Fatal(err)
	}
	return arrived.Reports[0]
}

func withFlipped(claims []arbiter.ClaimReport, i int) []arbiter.ClaimReport {
	claims = slices.Clone(claims)
	claims[i].Holds = !claims[i].Holds
	return claims
}

// Messages are lost, late and out of order in both directions, and claims change back and forth.
func TestPatchesGiveThePublishedClaims(t *testing.T) {
	first, count := load.Seeds(t, 20, 2000)
	for i := range uint64(count) {
		playPatches(t, first+i)
	}
}

func playPatches(t *testing.T, seed uint64) {
	t.Helper()
	dice := rand.New(rand.NewPCG(seed, 0))
	recent := func(length int) int { return max(0, length-1-dice.IntN(4)) }
	sender := series{}.next(reportOf("lb01", 24).Claims)
	receiver := newTable()
	published := map[uint64][]arbiter.ClaimReport{}
	named := [][]uint64{nil}
	var sent []passedOn
	applied := 0
	for seq := range uint64(200) {
		claims := withFlipped(sender.claims, dice.IntN(6))
		if dice.IntN(50) == 0 {
			claims = reportOf("lb01", 24+dice.IntN(3)).Claims
		}
		sender = sender.next(claims)
		published[sender.last] = claims
		sent = append(sent, sentTo(t, sender, knownLists{numbers: named[recent(len(named))], patches: true}))

		got := sent[recent(len(sent))]
		got.Seq = seq // an older list can replace a newer one, as it can by another path
		if receiver.complete(&got, "") {
			if !slices.Equal(got.Claims, published[got.List]) {
				t.Fatalf("seed %d, report %d: the claims differ from the published ones", seed, seq)
			}
			receiver.see(got.Report, "", hearing{list: got.List})
			if got.Patch != nil {
				applied++
			}
		}
		named = append(named, receiver.lists("lb01"))
	}
	if applied < 50 {
		t.Errorf("seed %d: only %d of 200 reports came as a patch", seed, applied)
	}
}

// A relay of an older release drops the fields that it does not know, and keeps the number of the list.
func TestFieldsThatARelayHasDroppedComeBack(t *testing.T) {
	claims := reportOf("lb01", 24).Claims
	for i := range claims {
		claims[i].Checks = "+web"
	}
	sender := series{}.next(claims)
	receiver := newTable()
	var seq uint64
	receive := func(r passedOn, via string) []arbiter.ClaimReport {
		t.Helper()
		seq++
		r.Seq = seq
		if !receiver.complete(&r, via) {
			t.Fatalf("report %d could not be completed", seq)
		}
		receiver.see(r.Report, via, hearing{list: r.List})
		return r.Claims
	}
	direct := func() []arbiter.ClaimReport {
		return receive(sentTo(t, sender, knownLists{numbers: receiver.lists("lb01"), patches: true}), "")
	}
	relayed := func() []arbiter.ClaimReport {
		r := sentTo(t, sender, knownLists{})
		for i := range r.Claims {
			r.Claims[i].Checks = ""
		}
		return receive(r, "w1")
	}
	wantAll := func(what string, got []arbiter.ClaimReport) {
		t.Helper()
		if !slices.Equal(got, sender.claims) {
			t.Errorf("%s: the claims differ from the published ones", what)
		}
	}
	relayed()
	wantAll("the first direct report", direct())
	wantAll("a relayed copy of the same list", relayed())
	sender = sender.next(withFlipped(sender.claims, 1))
	relayed()
	wantAll("a list that the relay delivered first", direct())
	sender = sender.next(withFlipped(sender.claims, 2))
	relayed()
	sender = sender.next(withFlipped(sender.claims, 3))
	wantAll("a patch after a relayed list", direct())
}

func TestEarlierReleaseGetsNoPatch(t *testing.T) {
	s := series{}.next(reportOf("lb01", 24).Claims)
	s = s.next(withFlipped(s.claims, 3))
	got := sentTo(t, s, knownLists{numbers: []uint64{s.first}})
	if got.Patch != nil || !slices.Equal(got.Claims, s.claims) {
		t.Errorf("got %d claims and the patch %v, want all claims", len(got.Claims), got.Patch)
	}
}

func TestBadPatchIsDropped(t *testing.T) {
	claims := reportOf("lb01", 24).Claims
	for _, index := range []int{-1, len(claims)} {
		outside := patch{Since: 1, Claims: map[int]arbiter.ClaimReport{index: claims[0]}}
		if outside.apply(claims, 1, 2) != nil {
			t.Errorf("a patch for index %d was applied", index)
		}
	}
	nameless := reportOf("lb01", 0)
	nameless.Patch = &patch{Claims: map[int]arbiter.ClaimReport{0: {}}}
	if _, err := parse(encode(message{kind: kindReports, From: "lb01", Reports: []passedOn{nameless}})); err == nil {
		t.Error("a claim without a name was accepted")
	}
}

func TestOneChangeOfManyClaimsNeedsNoStream(t *testing.T) {
	peers := loopbackPeers(t, "lb01", "lb02")
	lb01 := start(t, configOf(peers, 0))
	lb02 := start(t, configOf(peers, 1))
	claims := reportOf("lb01", maxClaims).Claims
	publish(t, lb02, 1)
	publish(t, lb01, 1, claims...)
	peer := lb01.peer("lb02")
	await.That(t, "lb02 knows the list", func() bool {
		lb01.Mesh.mu.Lock()
		defer lb01.Mesh.mu.Unlock()
		return len(peer.lists.numbers) > 0
	})
	if err := lb02.port.tcp.Close(); err != nil {
		t.Fatal(err)
	}
	claims = withFlipped(claims, 7)
	mark := lb02.mark()
	publish(t, lb01, 1, claims...)
	lb02.await(t, mark, "the change", func(e Event) bool {
		seen, is := e.(ReportSeen)
		return is && slices.Equal(seen.Report.Claims, claims)
	})
}
