package sim_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/node/permission"
)

// TestSimPatchDays plays the random stories on pairs whose members are rebooted again and again.
func TestSimPatchDays(t *testing.T) {
	compute.Take(t)
	patchDays.check(t, compute.Seeds(t, 100))
}

// eachThird runs a test on a calm pair with each kind of third voter. Those that give no notice have parting_vote always.
func eachThird(t *testing.T, test func(s stage)) {
	t.Helper()
	for _, name := range []string{"lease", "quorum", "etcd", "bucket"} {
		shape := sim.Plain(arbiter.ModeQuorum, 2)
		if name == "lease" || name == "etcd" {
			shape.Mode = arbiter.ModeLease
		}
		shape.Voter, shape.Bucket = name == "lease" || name == "quorum", name == "bucket"
		shape.Parting.Always = !shape.Voter
		t.Run(name, func(t *testing.T) { test(calmPair(t, shape)) })
	}
}

// eachWitness is eachThird for the witnesses that give a notice.
func eachWitness(t *testing.T, test func(s stage)) {
	t.Helper()
	for _, mode := range permitting {
		t.Run(mode.String(), func(t *testing.T) { test(calmPair(t, sim.Plain(mode, 2))) })
	}
}

func calmPair(t *testing.T, shape sim.Shape) stage {
	t.Helper()
	s := stage{sim.NewWorld(12, shape), t}
	s.Trace = true
	s.Hosts[0].Start()
	s.Hosts[1].Start()
	s.await(20*time.Second, "n1")
	s.steady(20*time.Second, "n1")
	return s
}

// stopBoth stops the backup, and a second later the third voter.
func (s stage) stopBoth() {
	s.t.Helper()
	s.Hosts[1].Stop()
	s.steady(time.Second, "n1")
	s.StopWitness()
	s.steady(10*time.Second, "n1")
}

// apart cuts n1 off from the others, ARP included.
func (s stage) apart() { parting(sim.All()...)(s, []string{"n1"}, []string{"n2", "w1"}) }

func TestSimRebootsOfBackupAndWitnessCostNothing(t *testing.T) {
	for _, gap := range []time.Duration{0, 300 * time.Millisecond, 5 * time.Second} {
		for order := range 4 {
			t.Run(fmt.Sprint(gap, "/", order), func(t *testing.T) {
				eachThird(t, func(s stage) {
					stops, starts := []func(){s.Hosts[1].Stop, s.StopWitness}, []func(){s.Hosts[1].Start, s.StartWitness}
					stops[order%2]()
					s.steady(gap, "n1")
					stops[1-order%2]()
					s.steady(permission.PartingFor-20*time.Second, "n1")
					starts[order/2]()
					s.steady(gap, "n1")
					starts[1-order/2]()
					s.steady(30*time.Second, "n1")
					s.Lose("n1")
					s.await(6*time.Second, "n2")
				})
			})
		}
	}
}

// The holder stops while the third voter is away. It stays until its successor has taken the claim, which then holds by its vote.
func TestSimHolderStopsAfterTheWitness(t *testing.T) {
	eachThird(t, func(s stage) {
		s.StopWitness()
		s.steady(5*time.Second, "n1")
		s.Hosts[0].Stop()
		s.await(3*time.Second, "n2")
		s.steady(time.Minute, "n2")
	})
}

// One of the two stays away. The other one votes again before the parting vote has expired.
func TestSimOneReturnIsEnough(t *testing.T) {
	for _, back := range []string{"n2", "w1"} {
		eachThird(t, func(s stage) {
			s.stopBoth()
			if back == "n2" {
				s.Hosts[1].Start()
			} else {
				s.StartWitness()
			}
			s.steady(2*permission.PartingFor, "n1")
		})
	}
}

func TestSimPartingVoteExpires(t *testing.T) {
	eachThird(t, func(s stage) {
		s.stopBoth()
		warning := regexp.MustCompile(`expires in 4 min[ \ds]*, and n1 then releases its VIPs`)
		if is, _ := s.Hosts[0].Status(); !warning.MatchString(fmt.Sprint(is.Problems)) {
			s.t.Errorf("the status does not warn: %v", is.Problems)
		}
		s.await(permission.PartingFor)
	})
}

// The holder may go on by the vote, so the others wait until that has ended. The witness does not remember its notice.
func TestSimReturnApartFromTheHolder(t *testing.T) {
	eachThird(t, func(s stage) {
		s.stopBoth()
		s.apart()
		s.StartWitness()
		s.Hosts[1].Start()
		s.steady(permission.PartingFor-15*time.Second, "n1")
		s.await(time.Minute, "n2")
	})
}

// A second start does not end the wait, and neither does a new disk.
func TestSimPartingVoteOutlivesStartsAndTheDisk(t *testing.T) {
	for _, loses := range []bool{false, true} {
		eachThird(t, func(s stage) {
			s.stopBoth()
			s.apart()
			s.StartWitness()
			for range 2 {
				if s.Lose("n2"); loses {
					s.Hosts[1].LoseDisk()
				}
				s.Hosts[1].Start()
				s.steady(2*time.Minute, "n1")
			}
		})
	}
}

func TestSimHolderDiesWhileTheBackupReboots(t *testing.T) {
	eachWitness(t, func(s stage) {
		s.Hosts[1].Stop()
		s.steady(5*time.Second, "n1")
		s.Lose("n1")
		s.once(5 * time.Second)
		s.Hosts[1].Start()
		s.await(6*time.Second, "n2")
	})
}

// The witness has rebooted, and the holder has accepted its new run. That run can end the vote, too.
func TestSimHolderDiesAfterTheWitnessIsBack(t *testing.T) {
	eachWitness(t, func(s stage) {
		s.stopBoth()
		s.StartWitness()
		s.steady(15*time.Second, "n1")
		s.Lose("n1")
		s.Hosts[1].Start()
		s.await(8*time.Second, "n2")
	})
}

// The witness has told the backup that its vote has ended, and the holder has heard nothing of that. So the notice must not put that
// vote into force.
func TestSimWitnessEndsAVoteOrNamesIt(t *testing.T) {
	s := calmPair(t, sim.Plain(arbiter.ModeLease, 2))
	s.Hosts[1].Stop()
	s.steady(time.Second, "n1")
	parting(sim.All()...)(s, []string{"n1"}, []string{"n2"})
	s.Cut("w1", "n1", sim.Mesh)
	s.CutBoth("n2", "w1", sim.Etcd)
	s.Hosts[1].Start()
	s.steady(10*time.Second, "n1")
	s.Heal()
	parting(sim.All()...)(s, []string{"n2"}, []string{"n1", "w1"})
	s.steady(3*time.Second, "n1")
	s.StopWitness()
	s.once(time.Second)
	s.Heal()
	s.apart()
	s.StartWitness()
	s.await(20*time.Second, "n2")
}

// The holder has died while both others were away. The operator ends the wait.
func TestSimTakeEndsTheWaitForAPartingVote(t *testing.T) {
	eachThird(t, func(s stage) {
		s.stopBoth()
		s.Lose("n1")
		s.StartWitness()
		s.Hosts[1].Start()
		if s.RunUntil(time.Minute, func() bool { return slices.Contains(s.Holders(0), "n2") }) {
			s.t.Fatalf("n2 does not wait\n%s", s.Timeline(40))
		}
		if is, _ := s.Hosts[1].Status(); !strings.Contains(is.Problems[0].Next, "solovip take "+s.Shape.Claims[0].Name) {
			s.t.Errorf("the status does not say what to type: %+v", is.Problems)
		}
		s.Hosts[1].Take()
		s.await(3*time.Second, "n2")
	})
}

// A restart of the backup is the commonest case. The holder gives the vote back at once.
func TestSimRestartedBackupIsReadyAsBefore(t *testing.T) {
	eachWitness(t, func(s stage) {
		s.Hosts[1].Stop()
		s.steady(2*time.Second, "n1")
		s.Hosts[1].Start()
		s.steady(time.Second, "n1")
		if s.Shape.Mode == arbiter.ModeQuorum { // there it neither votes nor takes for one wait after any start
			s.steady(s.Shape.Timing.Wait-time.Second, "n1")
		}
		s.Lose("w1")
		s.steady(1500*time.Millisecond, "n1")
		s.Hosts[0].HandOver()
		s.await(2*time.Second, "n2")
	})
}

// The next program would not know of the vote, so the present one goes on.
func TestSimNoLiveUpgradeByAPartingVote(t *testing.T) {
	eachThird(t, func(s stage) {
		s.stopBoth()
		s.Hosts[0].Replace(100 * time.Millisecond)
		s.steady(30*time.Second, "n1")
	})
}

// A patch script stops the holder as soon as it may, after a reboot of another member. That costs a handover, and no more. The claim has no
// guarded service, whose stop would hide a wait.
func TestSimOKToStopAfterAReboot(t *testing.T) {
	for _, mode := range permitting {
		for _, rebooted := range []string{"w1", "n2"} {
			t.Run(fmt.Sprint(mode, "/", rebooted), func(t *testing.T) {
				shape := sim.Plain(mode, 2)
				shape.Claims[0].Alone = true
				s := calmPair(t, shape)
				stop, start := s.StopWitness, s.StartWitness
				if rebooted == "n2" {
					stop, start = s.Hosts[1].Stop, s.Hosts[1].Start
				}
				stop()
				s.steady(5*time.Second, "n1")
				start()
				if !s.RunUntil(time.Minute, func() bool { is, _ := s.Hosts[0].Status(); return is.Stop.OK }) {
					t.Fatal("the holder may never stop")
				}
				s.Hosts[0].Stop()
				s.await(300*time.Millisecond, "n2")
			})
		}
	}
}

func TestSimReloadTurnsThePartingVoteOn(t *testing.T) {
	s := pair(t, 1)
	s.Shape.Parting.Always = true
	s.Hosts[1].Configure(s.Shape.Setting)
	s.steady(time.Second, "n1")
	s.stopBoth()
}
