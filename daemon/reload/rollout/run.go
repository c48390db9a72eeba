package rollout

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/solovip/solovip/control"
)

// This file has the first half of a run: it collects a preview from every node, and looks for a reason not to reload. load.go has the
// second half.

// member is the state of one node during a run.
type member struct {
	Node
	name  string
	plan  Plan
	err   error // why there is no plan
	state control.ReloadState
}

// halt says why a run stops, and what the operator should do next. The zero halt means that the run continues.
type halt struct {
	why, next string
	loss      bool // the only obstacle is a loss of service, which the operator may accept
}

// Run previews all nodes, and then reloads them one at a time.
func Run(ctx context.Context, nodes map[string]Node, r control.ReloadAllRequest) control.ReloadAllResult {
	members := planAll(ctx, nodes)
	stop := cmp.Or(absence(members), refusal(members), flaw(members), difference(members))
	if !r.AcceptLoss {
		stop = cmp.Or(stop, loss(members))
	}
	if stop == (halt{}) && !r.DryRun {
		stop = loadAll(ctx, members)
	}
	result := control.ReloadAllResult{Error: stop.why, Next: stop.next, OnlyLoss: stop.loss}
	for _, m := range members {
		p := m.plan
		result.Nodes = append(result.Nodes, control.NodeReload{Node: m.name, State: m.state, Preview: control.ReloadPreview{
			File: p.File, Error: p.Refusal, Next: p.Remedy, Warnings: p.Warnings, Changes: p.Changes,
			Effects: p.Outcome.Effects, Losses: p.Outcome.Losses,
		}})
	}
	result.Nodes[0].Preview.Peers = differences(members)
	return result
}

// planAll previews all nodes in parallel, and returns them in the order in which to reload them. The node with the fewest VIPs goes first,
// because a mistake costs least there.
func planAll(ctx context.Context, nodes map[string]Node) []*member {
	members := make([]*member, 0, len(nodes))
	var planning sync.WaitGroup
	for name, n := range nodes {
		m := &member{Node: n, name: name, state: control.NotReloaded}
		members = append(members, m)
		planning.Go(func() {
			m.plan, m.err = n.Plan(ctx)
			if m.plan.Unchanged {
				m.state = control.ReloadNotNeeded
			}
		})
	}
	planning.Wait()
	slices.SortFunc(members, func(a, b *member) int {
		return cmp.Or(cmp.Compare(a.plan.Holds, b.plan.Holds), cmp.Compare(a.name, b.name))
	})
	return members
}

const (
	byHand = "run `solovip reload` on each node, ending with the holder"
	again  = "then: solovip reload --all"
)

func absence(members []*member) halt {
	for _, m := range members {
		if m.err != nil {
			return halt{why: m.name + " did not return a preview of the reload: " + m.err.Error(), next: byHand}
		}
	}
	return halt{}
}

func refusal(members []*member) halt {
	for _, m := range members {
		if m.plan.Refusal != "" {
			why := m.name + " rejects its configuration files: " + m.plan.Refusal
			return halt{why: why, next: "on " + m.name + ": " + m.plan.Remedy}
		}
	}
	return halt{}
}

func flaw(members []*member) halt {
	const next = "correct the files or fix the problem on the host, " + again + "; to load the files anyway, " + byHand
	for _, m := range members {
		if flaws := m.plan.Outcome.Flaws; len(flaws) > 0 {
			return halt{why: "the change would cause a problem on " + m.name + ": " + flaws[0], next: next}
		}
		if why := m.failsWhereLoaded(members); why != "" {
			return halt{why: "the change would probably cause a problem on " + m.name + ": " + why, next: next}
		}
	}
	hopeless := members[0].plan.Outcome.Hopeless
	for _, claim := range slices.Sorted(maps.Keys(hopeless)) {
		if !slices.ContainsFunc(members, func(m *member) bool { return m.plan.Outcome.Hopeless[claim] == "" }) {
			return halt{why: "after the change, no node would be able to serve clients: " + hopeless[claim], next: next}
		}
	}
	return halt{}
}

// failsWhereLoaded looks for a tracker, such as a vrrp_script, that is new on this node, and that fails on a node which has already loaded
// it. The result describes that tracker, or is "" if there is none.
//
// Suppose that a run stops because a new script fails on the backup, and the operator simply runs the command again. The backup is skipped,
// because its files are unchanged now. Without this test, the same mistake would be loaded on the holder.
func (m *member) failsWhereLoaded(members []*member) string {
	for _, about := range m.plan.Outcome.Untried {
		if _, failsAlready := m.plan.Troubles.Failed(about); failsAlready {
			continue
		}
		for _, other := range members {
			t, fails := other.plan.Troubles.Failed(about)
			keepsIt := !slices.Contains(other.plan.Outcome.Untried, about)
			if fails && keepsIt {
				return t.Text + " on " + other.name + ", which has already loaded the change"
			}
		}
	}
	return ""
}

// differences lists how the new configuration of each node would differ from that of the first node.
func differences(members []*member) (lines []string) {
	if cmp.Or(absence(members), refusal(members)) != (halt{}) {
		return nil
	}
	for _, other := range members[1:] {
		lines = append(lines, members[0].plan.Outline.Differences(other.name, other.plan.Outline)...)
	}
	return lines
}

func difference(members []*member) halt {
	if len(differences(members)) == 0 {
		return halt{}
	}
	return halt{
		why:  "the nodes' configurations would differ: see the \"peer\" lines in the preview for " + members[0].name,
		next: "make the same change on each node, " + again + "; if the configurations are meant to differ, " + byHand,
	}
}

func loss(members []*member) halt {
	for _, m := range members {
		if losses := m.plan.Outcome.Losses; len(losses) > 0 {
			const next = "correct the files; if the loss of service is intended: solovip reload --all --yes"
			return halt{why: "clients would lose service. On " + m.name + ", " + losses[0], next: next, loss: true}
		}
	}
	return halt{}
}
