package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/mesh/fresh"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/witness/bucket"
)

// lasting is a fault that stays. It names the nodes that cannot get permission from the third voter while it does.
type lasting struct {
	name  string
	cause func(s stage)
	bars  []string
}

func lastingFaults() []lasting {
	all := []lasting{
		{"adverts are dropped", func(s stage) { s.DropAdverts() }, nil},
		{"the nodes are cut off from each other", func(s stage) { s.CutBoth("n1", "n2", sim.All()...) }, nil},
		{"the witness is slow", func(s stage) { s.Delay("w1", "n1", 150*time.Millisecond); s.Delay("w1", "n2", 150*time.Millisecond) }, nil},
	}
	for _, pair := range [][2]string{{"n1", "n2"}, {"n2", "n1"}} {
		node, other, bars := pair[0], pair[1], pair[:1]
		all = append(all,
			lasting{node + " loses power", func(s stage) { s.Lose(node) }, bars},
			lasting{node + " stops", func(s stage) { s.Host(node).Stop() }, bars},
			lasting{node + " freezes", func(s stage) { s.Host(node).Freeze(time.Hour) }, bars},
			lasting{node + " cannot write", func(s stage) { s.Host(node).FillDisk() }, bars},
			lasting{node + " misses the witness", func(s stage) { s.CutBoth(node, "w1", sim.All()...) }, bars},
			lasting{node + " is deaf", func(s stage) { s.Cut("w1", node, sim.All()...); s.Cut(other, node, sim.All()...) }, bars},
			lasting{node + " is mute", func(s stage) { s.Cut(node, "w1", sim.All()...); s.Cut(node, other, sim.All()...) }, bars},
			lasting{node + " misses its peer", func(s stage) { s.Cut(other, node, sim.All()...) }, nil},
		)
	}
	return all
}

// lastingFault returns the one of lastingFaults that has this name.
func lastingFault(name string) lasting {
	all := lastingFaults()
	return all[slices.IndexFunc(all, func(fault lasting) bool { return fault.name == name })]
}

// TestSimGuaranteeOfService plays each pair of lasting faults that leaves a healthy node with the third voter. Clients have to be
// served from the time that docs/reference/limits.md states, while the faults go on.
func TestSimGuaranteeOfService(t *testing.T) {
	compute.Take(t)
	lease, quorum, pair := sim.Plain(arbiter.ModeLease, 2), sim.Plain(arbiter.ModeQuorum, 2), sim.Plain(arbiter.ModeQuorum, 2)
	pair.Voter, pair.Bucket = false, true
	all := lastingFaults()
	seed := compute.Seeds(t, 1)[0]
	t.Log(replay(t.Name(), seed))
	for _, shape := range []sim.Shape{lease, quorum, pair} {
		var longest time.Duration
		for _, a := range all {
			for _, b := range all {
				if barred := slices.Concat(a.bars, b.bars); slices.Contains(barred, "n1") && slices.Contains(barred, "n2") {
					continue
				}
				seed++
				longest = max(longest, playLasting(t, seed, shape, a, b))
			}
		}
		t.Logf("%v: served after %v at most", shape, longest)
	}
}

// The backup no longer hears the holder and writes to a slow bucket, which makes the holder's own write fail. The holder's second write
// is answered too late to extend its permission, but the backup has to wait for that write all the same.
func TestSimBackupDelaysTheHoldersWrite(t *testing.T) {
	pair := sim.Plain(arbiter.ModeQuorum, 2)
	pair.Voter = false
	pair.Bucket = true
	slow := lastingFault("the witness is slow")
	for seed, faults := range map[uint64][2]lasting{
		32205176:  {lastingFault("n2 misses its peer"), slow},
		656521932: {slow, lastingFault("the nodes are cut off from each other")},
	} {
		down := playLasting(t, seed, pair, faults[0], faults[1])
		if down <= withABucket {
			t.Errorf("served after %v: seed %d no longer plays the late write, so guaranteed may not need to allow for it", down, seed)
		}
	}
}

// The holder receives nothing and still sends to its peer, although neither fault alone makes it deaf.
func TestSimTwoCutsMakeTheHolderDeaf(t *testing.T) {
	lease := sim.Plain(arbiter.ModeLease, 2)
	down := playLasting(t, 920149, lease, lastingFault("n1 misses its peer"), lastingFault("n1 misses the witness"))
	t.Logf("served after %v", down)
}

// playLasting causes two faults on a pair, and checks the guarantee. It returns how long after the second one the service was back.
func playLasting(t *testing.T, seed uint64, shape sim.Shape, a, b lasting) time.Duration {
	t.Helper()
	shape.ClearAfter = 30 * time.Second
	s := stage{sim.NewWorld(seed, shape), t}
	s.Trace = true
	s.Hosts[0].Start()
	s.Hosts[1].Start()
	s.Run(12*time.Second + time.Duration(s.Rand.Int64N(int64(time.Second))))
	s.await(0, "n1")
	a.cause(s)
	s.Run(time.Duration(s.Rand.Int64N(int64(4 * time.Second))))
	b.cause(s)
	limit := guaranteed(shape, a.name+b.name)
	down := s.lastUnserved(limit + 5*time.Second)
	if down > limit || !s.Check.Fine() {
		t.Errorf("seed %d, %v: %s, then %s: no service %v later; problems %v\n%s",
			seed, shape, a.name, b.name, down, s.Check.Problems, s.Timeline(*lines))
	}
	return down
}

// The last write of a deaf holder may reach the bucket just before the backup's first one. docs/reference/limits.md adds up these terms.
const (
	untilSilent     = fresh.Limit + bucket.SilentAfter // the holder's messages count for a while, although it hears nobody
	yieldToHolder   = 2 * time.Second                  // the backup does not disturb a holder that may be renewing
	bucketRequests  = 5 * bucket.Slow                  // a read, the refused bid, a read, the bid and the take
	afterALateWrite = untilSilent + yieldToHolder + bucket.Wait + bucketRequests
)

// withABucket is the guaranteed time for a pair with a bucket, unless the holder's last write comes late.
const withABucket = 6 * time.Second

// guaranteed is the time that docs/reference/limits.md states.
func guaranteed(shape sim.Shape, faults string) time.Duration {
	deafByTwoCuts := strings.Contains(faults, "n1 misses its peer") && strings.Contains(faults, "n1 misses the witness")
	unheard := strings.Contains(faults, "n2 misses its peer") || strings.Contains(faults, "cut off from each other")
	slowRace := unheard && strings.Contains(faults, "the witness is slow")
	switch {
	case shape.Bucket && (strings.Contains(faults, "n1 is deaf") || slowRace):
		return afterALateWrite
	case strings.Contains(faults, "deaf") || deafByTwoCuts: // its renewals arrive until it lets go, and only then does the wait begin
		return 8 * time.Second
	case shape.Bucket:
		return withABucket
	}
	return 5 * time.Second
}

// lastUnserved lets time pass, and returns how much had passed when a claim was last without a holder.
func (s stage) lastUnserved(length time.Duration) (last time.Duration) {
	begin := s.Now
	s.RunUntil(length, func() bool {
		if len(s.Holders(0)) == 0 {
			last = s.Now - begin
		}
		return false
	})
	return last
}
