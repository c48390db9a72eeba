package sim_test

import (
	"testing"
	"time"
)

// A program that restarts in time keeps what it holds, in every mode, even while the witness is silent. It then
// continues to renew it.
func TestSimReplacedProgramKeepsTheClaim(t *testing.T) {
	each(t, allModes, func(s stage) {
		s.Run(10 * time.Second)
		before := s.Timeline(1)
		s.Host("n1").Replace(300 * time.Millisecond)
		if s.Timeline(1) == before {
			s.t.Fatal("it was not replaced")
		}
		s.steady(10*time.Second, "n1")
		s.Store.Switch(false)
		s.Run(time.Second)
		s.Host("n1").Replace(300 * time.Millisecond)
		s.steady(10*time.Second, "n1")
	})
}

// A program that restarts too late loses the claim to the other node, and takes it back only in its turn.
func TestSimProgramReplacedTooLateGivesTheClaimAway(t *testing.T) {
	each(t, permitting, func(s stage) {
		s.Run(10 * time.Second)
		s.Host("n1").Replace(8 * time.Second)
		s.await(5*time.Second, "n2")
		s.await(20*time.Second, "n1")
	})
}

// A worker is killed and replaced at once. The new one releases what the old one held, so the other node waits for
// nothing.
func TestSimKilledWorkerIsReleasedAtOnce(t *testing.T) {
	each(t, clustered, func(s stage) {
		s.Run(10 * time.Second)
		s.Host("n1").Kill()
		s.Host("n1").Start()
		s.await(800*time.Millisecond, "n2") // its service may take 500 ms of this to die
	})
}

// A node that an operator has made give the claim away does not take it back when its program is replaced.
func TestSimHandoverOutlastsAReplacedProgram(t *testing.T) {
	each(t, allModes, func(s stage) {
		s.Run(10 * time.Second)
		s.Host("n1").HandOver()
		s.await(5*time.Second, "n2")
		s.steady(10*time.Second, "n2")
		s.Host("n1").Replace(300 * time.Millisecond)
		s.steady(20*time.Second, "n2")
	})
}

// A backup keeps its program for as long as the holder lives by its vote.
func TestSimNoLiveUpgradeOfTheLastVoter(t *testing.T) {
	eachThird(t, func(s stage) {
		s.rehearses(2, nil) // only then does a holder report whom it needs
		before := s.Timeline(1)
		s.Host("n2").Replace(300 * time.Millisecond)
		if s.Timeline(1) == before {
			s.t.Fatal("it was not replaced while the witness ran")
		}
		s.steady(10*time.Second, "n1")
		s.Lose("w1")
		s.steady(10*time.Second, "n1")
		s.Host("n2").Replace(4 * time.Second)
		s.steady(10*time.Second, "n1")
	})
}
