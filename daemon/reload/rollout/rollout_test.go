package rollout

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/node/standing"
)

// fakeNode has its troubles some time after the order to load.
type fakeNode struct {
	plan     Plan
	planErr  error
	loadErr  error
	stage    Stage
	troubles standing.Troubles
	delay    time.Duration
	ordered  time.Time
}

func (n *fakeNode) Plan(context.Context) (Plan, error) { return n.plan, n.planErr }

func (n *fakeNode) Load(context.Context, string) error {
	n.ordered = time.Now()
	return n.loadErr
}

func (n *fakeNode) Progress(context.Context, string) (Progress, error) {
	if time.Since(n.ordered) < n.delay {
		return Progress{Stage: n.stage}, nil
	}
	return Progress{Stage: n.stage, Troubles: n.troubles}, nil
}

type pair struct {
	holder, backup fakeNode
	request        control.ReloadAllRequest
}

func TestWhereARunStops(t *testing.T) {
	const none, first, both = "not-reloaded not-reloaded", "reloaded not-reloaded", "reloaded reloaded"
	fails := standing.Troubles{{About: "script web", Text: "script web is down", Claim: "VI_1"}}
	silent := errors.New("does not answer")
	for name, c := range map[string]struct {
		states, why string
		stage       func(*pair)
	}{
		"all is well":    {both, "", func(*pair) {}},
		"a dry run":      {none, "", func(p *pair) { p.request.DryRun = true }},
		"unchanged":      {"not-needed reloaded", "", func(p *pair) { p.backup.plan.Unchanged = true }},
		"silent":         {none, "did not return a preview", func(p *pair) { p.backup.planErr = silent }},
		"refusal":        {none, "a rejects", func(p *pair) { p.holder.plan.Refusal = "no" }},
		"difference":     {none, "differ", func(p *pair) { p.holder.plan.Outline = confdiff.Outline{"VI_2": {}} }},
		"loss":           {none, "lose service", func(p *pair) { p.holder.plan.Outcome.Losses = []string{"a VIP"} }},
		"worse":          {first, "b has a new problem", func(p *pair) { p.backup.troubles = fails }},
		"no result":      {first, "not been confirmed healthy", func(p *pair) { p.backup.troubles = standing.Troubles{{Pending: true}} }},
		"lost reply":     {both, "", func(p *pair) { p.backup.loadErr = silent }},
		"edited again":   {none, "not loaded", func(p *pair) { p.backup.stage = Refused }},
		"restarted node": {"unconfirmed not-reloaded", "restarted", func(p *pair) { p.backup.stage = Unknown }},
		"a loss that is meant": {both, "", func(p *pair) {
			p.holder.plan.Outcome.Losses = []string{"a VIP"}
			p.request.AcceptLoss = true
		}},
		"nobody means a flaw": {none, "would cause a problem", func(p *pair) {
			p.holder.plan.Outcome.Flaws = []string{"no unit"}
			p.request.AcceptLoss = true
		}},
		"a slow script": {first, "has a new problem", func(p *pair) {
			p.backup.troubles = fails
			p.backup.delay = 9 * time.Second
			p.backup.plan.Outcome.ShowsWithin = 9 * time.Second
		}},
		"worse once it has the VIP": {both, "b has a new problem", func(p *pair) {
			p.backup.troubles = fails
			p.backup.delay = calm + time.Second
		}},
		"as bad as before": {both, "", func(p *pair) {
			p.backup.troubles = fails
			p.backup.plan.Troubles = fails
		}},
		"down already": {both, "", func(p *pair) {
			p.backup.troubles = fails
			p.backup.plan.Down = []string{"VI_1"}
		}},
		"a correction that helps one node": {both, "", func(p *pair) {
			p.backup.plan.Outcome.Hopeless = map[string]string{"VI_1": "masked"}
		}},
		"one that helps each node with another group": {both, "", func(p *pair) {
			p.backup.plan.Outcome.Hopeless = map[string]string{"VI_1": "masked"}
			p.holder.plan.Outcome.Hopeless = map[string]string{"VI_2": "masked"}
		}},
		"one that helps none": {none, "no node would be able to serve", func(p *pair) {
			p.backup.plan.Outcome.Hopeless = map[string]string{"VI_1": "no unit"}
			p.holder.plan.Outcome.Hopeless = map[string]string{"VI_1": "no unit"}
		}},
		"a second run": {"not-needed not-reloaded", "which has already loaded the change", func(p *pair) {
			p.backup.plan = Plan{Unchanged: true, Troubles: fails}
			p.holder.plan.Outcome.Untried = []string{"script web"}
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := pair{holder: fakeNode{plan: Plan{Holds: 1}, stage: Loaded}, backup: fakeNode{stage: Loaded}}
			c.stage(&p)
			began := time.Now()
			got := Run(t.Context(), map[string]Node{"a": &p.holder, "b": &p.backup}, p.request)
			states := fmt.Sprintf("%s %s", got.Nodes[0].State, got.Nodes[1].State)
			rightCause := strings.Contains(got.Error, c.why) && (got.Error == "") == (c.why == "")
			if states != c.states || !rightCause || time.Since(began) > nodeLimit {
				t.Errorf("%s: %s after %v: %s", name, states, time.Since(began), got.Error)
			}
			if ordered := !p.holder.ordered.IsZero(); ordered != (got.Nodes[1].State == control.Reloaded) {
				t.Errorf("%s: the holder is %s, and has had an order: %v", name, got.Nodes[1].State, ordered)
			}
		})
	}
}
