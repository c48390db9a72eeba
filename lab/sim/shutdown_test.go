package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/sim"
)

// The backup is away, and the site is shut down, the witness first. Nobody has got a vote from the holder, so it waits for nobody.
func TestSimSiteReturnsWithoutItsBackup(t *testing.T) {
	for name, leave := range map[string]func(*sim.Host){"stopped": (*sim.Host).Stop, "without power": (*sim.Host).Crash} {
		t.Run(name, func(t *testing.T) {
			eachWitness(t, func(s stage) {
				leave(s.Hosts[1])
				s.steady(5*time.Second, "n1")
				s.StopWitness()
				s.once(2 * time.Second)
				s.Hosts[0].Stop()
				s.once(10 * time.Second)
				s.StartWitness()
				s.Hosts[0].Start()
				s.await(10*time.Second, "n1")
			})
		})
	}
}

// The backup has left a lasting vote. It returns apart from the holder and stops again, which leaves no new vote. The old one still counts.
func TestSimAStopWithoutAVoteKeepsTheDebts(t *testing.T) {
	s := calmPair(t, sim.Plain(arbiter.ModeLease, 2))
	s.Lose("w1")
	s.steady(5*time.Second, "n1")
	s.Hosts[1].Stop()
	s.steady(5*time.Second, "n1")
	s.apart()
	s.StartWitness() // a node that stops while the witness is silent would leave a lasting vote again
	s.Hosts[1].Start()
	s.steady(10*time.Second, "n1")
	s.Hosts[1].Stop()
	s.steady(5*time.Second, "n1")
	s.Hosts[1].Start()
	s.steady(time.Minute, "n1")
}

// The holder has lost power. The backup is held up during its take, until its permission has ended. Its host is sound, so it tries again.
func TestSimLastNodeIsMerelyLate(t *testing.T) {
	const stall = 4 * time.Second
	for effect := 1; effect <= 6; effect++ {
		t.Run(fmt.Sprint("effect ", effect), func(t *testing.T) {
			eachWitness(t, func(s stage) {
				s.Lose("n1")
				s.Hosts[1].StallInTake(effect, stall)
				s.once(stall)
				s.await(5*time.Second, "n2")
				s.once(stall)
				s.steady(5*time.Second, "n2")
			})
		})
	}
}
