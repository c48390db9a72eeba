package provision

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

func TestTheWayBackNeedsAdverts(t *testing.T) {
	for _, c := range []struct {
		name, state  string
		arriving     uint64
		problem      health.Problem
		yes, refuses bool
	}{
		{name: "adverts arrive", state: "BACKUP", arriving: 1},
		{name: "none arrives", state: "BACKUP", refuses: true},
		{name: "the operator insists", state: "BACKUP", yes: true},
		{name: "the witness is off", state: "MASTER", problem: health.Problem{Kind: health.Unheard, Member: "w1"}},
		{name: "peer gets none", state: "MASTER", problem: health.Problem{Kind: health.Unheard, Member: "b", About: "a"}, refuses: true},
	} {
		snapshot := func(received uint64) status.Snapshot {
			in := status.Instance{Name: "VI_1", State: c.state, Adverts: status.Adverts{Received: received}}
			s := status.Snapshot{Node: "a", Claims: []status.Claim{{Name: "web", Instances: []status.Instance{in}}}}
			s.Peers = []status.Peer{{Name: "b", Heard: true, Claims: []arbiter.ClaimReport{{Claim: "web", Holds: c.state == "BACKUP"}}}}
			s.Problems = []health.Problem{c.problem}
			return s
		}
		r := reverter{now: snapshot(7), cfg: &config.Config{Instances: []config.Instance{{Name: "VI_1", AdvertInt: time.Second}}}}
		r.opt.Status = func(context.Context) (status.Snapshot, error) { return snapshot(7 + c.arriving), nil }
		r.opt.Insist = func(string) bool { return c.yes }
		synctest.Test(t, func(t *testing.T) {
			if err := r.checkAdverts(t.Context()); (err != nil) != c.refuses {
				t.Errorf("%s: %v", c.name, err)
			}
		})
	}
}
