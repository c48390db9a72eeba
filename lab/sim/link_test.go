package sim_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/lab/sim"
	"github.com/solovip/solovip/node"
)

// asks tells a node how the routers of two networks answer it.
func (s stage) asks(name string, states ...node.TargetState) {
	var all node.Targets
	for i, state := range states {
		all = append(all, node.Target{
			Address: netip.AddrFrom4([4]byte{10, byte(i), 0, 1}), Interface: "eth0", Claims: map[string]bool{"VI_1": true}, State: state, Answered: s.Host(name).Clock(),
		})
	}
	s.Host(name).Tell(all)
}

func TestSimHolderWithADeadPortHandsOver(t *testing.T) {
	each(t, clustered, func(s stage) {
		n1 := s.Host("n1")
		s.Run(10 * time.Second)
		s.Host("n1").Tell(node.Rehearse{Checks: []arbiter.Check{}})
		s.asks("n2", node.TargetAnswers)
		s.asks("n1", node.TargetSilent)
		s.steady(3*time.Second, "n1") // as long as a backup would wait
		n1.Yield()
		s.await(3*time.Second, "n2")
		s.steady(time.Minute, "n2")
		for _, h := range s.Hosts[:2] {
			is, _ := h.Status()
			const want = "NOT ready: on n1 10.0.0.1 does not answer on interface eth0, although it answers the peer n2"
			if is.Verdict == health.OK || !strings.Contains(is.Failover.String(), want) {
				s.t.Errorf("%s says %v: %v", h.Name, is.Verdict, is.Failover)
			}
		}
		s.asks("n1", node.TargetUnsteady)
		s.steady(10*time.Second, "n2")
		s.asks("n1", node.TargetAnswers)
		s.await(5*time.Second, "n1")
	})
}

func TestSimAnythingLessMovesNothing(t *testing.T) {
	const answers, unsteady, silent = node.TargetAnswers, node.TargetUnsteady, node.TargetSilent
	for name, c := range map[string]struct{ n1, n2 []node.TargetState }{
		"the router is away":             {[]node.TargetState{silent}, []node.TargetState{silent}},
		"the router is coming back":      {[]node.TargetState{silent}, []node.TargetState{unsteady}},
		"the backup has no target":       {[]node.TargetState{silent}, nil},
		"the holder loses a few answers": {[]node.TargetState{unsteady}, []node.TargetState{answers}},
		"the backup's port is dead":      {[]node.TargetState{answers}, []node.TargetState{silent}},
		"each has one dead port":         {[]node.TargetState{silent, answers}, []node.TargetState{answers, silent}},
	} {
		t.Run(name, func(t *testing.T) {
			each(t, permitting, func(s stage) {
				s.Run(10 * time.Second)
				s.CutBoth("n1", "n2", sim.VRRP)
				s.asks("n1", c.n1...)
				s.asks("n2", c.n2...)
				s.steady(20*time.Second, "n1")
			})
		})
	}
}
