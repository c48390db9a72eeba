package sim_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/witness"
)

// spare returns a cluster of two nodes, the first of which holds the claim, and a third machine that is not a member.
func spare(t *testing.T, mode arbiter.Mode) stage {
	t.Helper()
	shape := sim.Plain(mode, 2)
	shape.Spare = 1
	s := stage{sim.NewWorld(11, shape), t}
	s.Trace = true
	s.Hosts[0].Start()
	s.Hosts[1].Start()
	s.await(20*time.Second, "n1")
	s.Run(5 * time.Second)
	return s
}

func eachSpare(t *testing.T, test func(s stage)) {
	t.Helper()
	for _, mode := range permitting {
		t.Run(mode.String(), func(t *testing.T) { test(spare(t, mode)) })
	}
}

// A node that is named only in its own file takes nothing, even while the witness is lost. Once it is a member, it
// takes over.
func TestSimNodeAddedInItsOwnFileAlone(t *testing.T) {
	eachSpare(t, func(s stage) {
		s.Hosts[2].Start()
		s.steady(10*time.Second, "n1")
		s.Store.Switch(false)
		s.steady(20*time.Second, "n1")
		s.Store.Switch(true)
		s.steady(10*time.Second, "n1")
		s.Hosts[0].Change(arbiter.Change{Add: s.Hosts[2].Member()})
		s.steady(20*time.Second, "n1")
		s.Hosts[1].Stop()
		s.steady(5*time.Second, "n1")
		s.Hosts[0].Stop()
		if s.Shape.Mode == arbiter.ModeLease { // in mode quorum two of four members are no majority
			s.await(5*time.Second, "n3")
		}
	})
}

// A holder that does not reach the witness holds by the promise of the other node in its list. Meanwhile a third node
// is added that hears neither of them. It waits until that permission has expired.
func TestSimNewMemberWaitsForWhoDoesNotKnowIt(t *testing.T) {
	s := spare(t, arbiter.ModeLease)
	s.Hosts[2].Start()
	for _, o := range []string{"n1", "n2"} {
		s.CutBoth("n3", o, sim.All()...)
	}
	s.CutBoth("n1", "w1", sim.Etcd)
	s.steady(20*time.Second, "n1")
	s.Hosts[1].Change(arbiter.Change{Add: s.Hosts[2].Member()})
	s.once(30 * time.Second)
	s.Heal()
	s.Run(20 * time.Second)
	s.steady(5*time.Second, "n1")
}

// A node that takes over waits for the services of the previous holder, which is stopping. It waits as long as the
// previous holder's configuration says, even if that node is no longer a member.
func TestSimServicesOfTheFormerHolder(t *testing.T) {
	for name, remove := range map[string]bool{"a member": false, "a node that was removed": true} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20) { // each seed draws another time that the services take
				shape := sim.Plain(arbiter.ModeLease, 3)
				s := stage{sim.NewWorld(seed, shape), t}
				s.Trace = true
				slow := shape.Setting
				slow.GuardLimit = 10 * time.Second
				s.Host("n1").Configure(slow)
				for _, h := range s.Hosts {
					h.Start()
				}
				s.await(20*time.Second, "n1")
				s.Run(10 * time.Second)
				s.cutOff()
				s.CutBoth("n1", "n3", sim.All()...)
				s.Host("n1").Stop()
				if remove {
					s.Host("n2").Change(arbiter.Change{Remove: "n1"})
				}
				s.once(30 * time.Second)
			}
		})
	}
}

// A holder that is removed hands over. When it returns with its old disk and file, it takes nothing, even if it is the
// only node that runs.
func TestSimRemovedHolderReturns(t *testing.T) {
	eachSpare(t, func(s stage) {
		s.Hosts[1].Change(arbiter.Change{Remove: "n1"})
		s.await(8*time.Second, "n2")
		s.Hosts[0].Crash()
		s.Run(time.Second)
		s.Hosts[0].Start()
		s.steady(20*time.Second, "n2")
		s.Hosts[1].Crash()
		s.await(5 * time.Second)
		s.Run(time.Minute)
		s.await(time.Second)
	})
}

// A member whose disk is new may have promised the claim to a slower node that it does not hear.
func TestSimNewDiskBesideASlowHolder(t *testing.T) {
	s, slow := three(t)
	for _, h := range s.Hosts {
		h.Start()
	}
	s.await(time.Minute, "n1")
	s.Host("n3").Crash() // so it has promised nothing that lasts for long
	s.Run(10 * time.Second)
	s.Host("n1").Configure(slow)
	s.Run(30 * time.Second)
	s.steady(20*time.Second, "n1")
	s.cutOff()
	s.CutBoth("n1", "n3", sim.All()...)
	s.Host("n2").Crash()
	s.Host("n2").LoseDisk()
	s.Host("n2").Start()
	s.Host("n3").Start()
	s.await(2*time.Minute, "n2") // the checker sees when there are two
}

// Members that a reset has dropped restart with their old disks and files. They are a majority of the list that they
// follow, but take nothing.
func TestSimDroppedMembersReturn(t *testing.T) {
	shape := sim.Plain(arbiter.ModeQuorum, 3)
	shape.Voter = false
	s := stage{sim.NewWorld(12, shape), t}
	s.Trace = true
	for _, h := range s.Hosts {
		h.Start()
	}
	s.await(20*time.Second, "n1")
	s.Run(10 * time.Second)
	s.Host("n1").Crash()
	s.Host("n2").Crash()
	s.Run(time.Second)
	s.Host("n3").Names(s.Host("n3").Member())
	s.Host("n3").Reset()
	s.await(20*time.Second, "n3")
	s.Host("n1").Start()
	s.Host("n2").Start()
	s.steady(time.Minute, "n3")
}

// Of two members one removes the other, and loses power. An operator has the removed one take the claim, since nobody else is there.
// It has learned that it was removed, so there are not two holders when the other one returns.
func TestSimRemovedMemberIsTold(t *testing.T) {
	shape := sim.Plain(arbiter.ModeQuorum, 2)
	shape.Voter = false
	s := stage{sim.NewWorld(13, shape), t}
	s.Trace = true
	for _, h := range s.Hosts {
		h.Start()
	}
	s.await(20*time.Second, "n1")
	s.Run(10 * time.Second)
	s.Host("n2").Change(arbiter.Change{Remove: "n1"})
	s.await(20*time.Second, "n2")
	s.Run(5 * time.Second)
	s.Host("n2").Crash()
	s.Run(5 * time.Second)
	s.Host("n1").Take()
	s.Run(5 * time.Second)
	s.Host("n2").Start()
	s.await(20*time.Second, "n2") // the checker sees when there are two
	s.steady(time.Minute, "n2")
}

// A member is removed while it is off, also from the files of the others. They are off when it returns, and an operator has it take the
// claim. When they are back, it learns that it was removed.
func TestSimRemovedWhileOff(t *testing.T) {
	shape := sim.Plain(arbiter.ModeQuorum, 3)
	shape.Voter = false
	s := stage{sim.NewWorld(14, shape), t}
	s.Trace = true
	for _, h := range s.Hosts {
		h.Start()
	}
	s.await(20*time.Second, "n1")
	s.Run(10 * time.Second)
	s.Host("n3").Crash()
	s.Run(5 * time.Second)
	s.Host("n1").Change(arbiter.Change{Remove: "n3"})
	s.Run(30 * time.Second)
	for _, name := range []string{"n1", "n2"} {
		s.Host(name).Names(s.Host("n1").Member(), s.Host("n2").Member())
		s.Host(name).Crash()
	}
	s.Host("n3").Start()
	s.Run(20 * time.Second)
	s.Host("n3").Take()
	s.Run(5 * time.Second)
	s.Host("n1").Start()
	s.Host("n2").Start()
	s.await(30*time.Second, "n1") // the checker sees when there are two
	s.steady(time.Minute, "n1")
}

// A machine replaces another one under the same name, and the old machine still runs. The two must not hold at once.
func TestSimReplacedMachineRunsOn(t *testing.T) {
	eachSpare(t, func(s stage) {
		old, young := s.Hosts[0], s.Hosts[2]
		young.Succeed(old)
		young.Start()
		s.steady(10*time.Second, "n1")
		s.Hosts[1].Change(arbiter.Change{Remove: "n1"}, arbiter.Change{Add: young.Member()})
		s.Run(30 * time.Second)
		s.Hosts[1].Stop()
		s.await(20*time.Second, "n1")
		old.Crash()
		s.steady(20*time.Second, "n1") // the new one
	})
}

// The timing is changed host by host. Meanwhile a promise binds for as long as the node that asked for it relies on it.
func TestSimRollingTiming(t *testing.T) {
	slow, fast := every(1500*time.Millisecond), every(100*time.Millisecond)
	for _, c := range []struct {
		name          string
		holder, other sim.Setting
	}{{"the holder is slower", slow, fast}, {"the holder is faster", fast, slow}} {
		t.Run(c.name, func(t *testing.T) {
			each(t, permitting, func(s stage) {
				s.Host("n1").Configure(c.holder)
				s.Host("n2").Configure(c.other)
				s.Run(15 * time.Second) // another interval replaces the claim
				s.await(15*time.Second, "n1")
				s.steady(10*time.Second, "n1")
				s.cutOff()
				s.await(12*time.Second, "n2") // the checker notices two holders
			})
		})
	}
}

// every returns a setting with this advertisement interval, and a fixed timing that fits it.
func every(advert time.Duration) sim.Setting {
	return sim.Setting{Advert: advert, Timing: witness.Auto(advert, 3), GuardLimit: 2 * time.Second}
}

// three returns three hosts without a mesh witness in mode quorum, which are off and have a fast timing, and a slow timing.
func three(t *testing.T) (s stage, slow sim.Setting) {
	t.Helper()
	shape := sim.Plain(arbiter.ModeQuorum, 3)
	shape.Voter = false
	s = stage{sim.NewWorld(12, shape), t}
	s.Trace = true
	fast, slow := every(100*time.Millisecond), every(5*time.Second)
	for _, h := range s.Hosts {
		h.Configure(fast)
	}
	return s, slow
}

// A member that starts twice while a long promise lasts still remembers it at the second start.
func TestSimStartedTwiceWithinAPromise(t *testing.T) {
	s, slow := three(t)
	s.Host("n1").Configure(slow)
	for _, h := range s.Hosts {
		h.Start()
	}
	s.await(time.Minute, "n1")
	s.steady(20*time.Second, "n1")
	s.cutOff()
	s.CutBoth("n1", "n3", sim.All()...)
	for range 2 {
		s.Host("n2").Kill()
		s.Host("n3").Kill()
		s.Run(4 * time.Second)
	}
	s.await(30*time.Second, "n2") // the checker notices two holders
	s.Run(20 * time.Second)
	s.Host("n2").Kill()
	s.Host("n3").Kill()
	s.await(10*time.Second, "n2") // the promise has expired and delays later starts no more
}

// Recorded mesh packets move nothing when they are sent again, even after all nodes have restarted.
func TestSimRecordedPacketsMoveNothing(t *testing.T) {
	each(t, permitting, func(s stage) {
		s.Host("n1").Crash()
		s.await(8*time.Second, "n2")
		s.Host("n1").Start()
		s.await(15*time.Second, "n1")
		for range 3 {
			s.Replay(2000, 10*time.Second)
			s.steady(12*time.Second, "n1")
			s.Host("n2").Kill()
			s.Run(5 * time.Second)
		}
		s.Replay(2000, 10*time.Second)
		s.Host("n1").Crash()
		s.await(8*time.Second, "n2")
	})
}

// Forged adverts neither move a claim nor prevent a take-over.
func TestSimForgedAdvertsDecideNothing(t *testing.T) {
	for _, f := range []sim.Forgery{
		{Priority: 255, Interval: time.Second, Every: time.Second},
		{Priority: 255, Interval: 40950 * time.Millisecond},
		{Priority: 1, Interval: 40950 * time.Millisecond, Every: 100 * time.Millisecond},
		{Priority: 0, Interval: time.Second, Every: 300 * time.Millisecond},
	} {
		f.Source = netip.MustParseAddr("10.0.0.77")
		each(t, permitting, func(s stage) {
			s.Run(10 * time.Second)
			s.Forge(f)
			s.steady(20*time.Second, "n1")
			s.Host("n1").Crash()
			s.await(8*time.Second, "n2")
		})
	}
}
