package sim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/lab/sim"
)

// A firewall cuts the holder off, but lets ARP pass. The operator who believes that the others are off is refuted: rule S19.
func TestSimNoTakeWhileTheHolderAnswers(t *testing.T) {
	for name, then := range map[string]func(s stage, n1 *sim.Host){
		"fenced":    func(stage, *sim.Host) {},
		"restarted": func(_ stage, n1 *sim.Host) { n1.Crash(); n1.Start() },
		"new disk":  func(_ stage, n1 *sim.Host) { n1.Crash(); n1.LoseDisk(); n1.Start() },
		"nobody answered earlier": func(s stage, n1 *sim.Host) {
			s.Run(5 * time.Second)
			n1.ClearFence()
			s.Host("n2").Standby(true)
			s.Run(20 * time.Second)
			s.Host("n2").Standby(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			each(t, permitting, func(s stage) {
				n1 := s.Host("n1")
				s.Run(10 * time.Second)
				s.DropAdverts()
				s.CutBoth("n1", "n2", sim.Mesh, sim.Etcd)
				s.CutBoth("n1", "w1", sim.Mesh, sim.Etcd)
				s.await(20*time.Second, "n2")
				then(s, n1)
				s.Run(time.Minute)
				is, _ := n1.Status()
				for _, p := range is.Problems {
					if strings.Contains(p.Next, "solovip take") {
						s.t.Errorf("%v has the remedy %q", p, p.Next)
					}
				}
				n1.Take()
				s.steady(10*time.Second, "n2")

				s.Lose("n2")
				s.Lose("w1")
				s.Run(3 * time.Second)
				n1.Take()
				s.await(10*time.Second, "n1")
			})
		})
	}
}
