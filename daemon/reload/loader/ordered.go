package loader

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/peers/peercall"
	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/daemon/reload/rollout"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/standing"
)

// This file has one node's part in `solovip reload --all`. The node on which the command runs is the "caller", and leads the reload. Each
// node first previews its files for the caller, and remembers that preview as an "offer". Later the node loads only the files that it has
// previewed, and only on the order of the same caller.

// offerLasts is how long a preview stays valid. The nodes that are reloaded before this one may take a minute each.
const offerLasts = 10 * time.Minute

// offer is the last preview that was made for `solovip reload --all`. Only the loop uses it.
type offer struct {
	id, caller string
	until      time.Time
	digests    digests
	stamps     member.Stamps
	stage      rollout.Stage
}

var (
	errNoOffer = errors.New("the preview of the reload is out of date, or a newer preview has replaced it")
	errEdited  = errors.New("a configuration file was edited after the preview of the reload; nothing was changed")
)

// judge records the result of a reload, if that was ordered by `solovip reload --all`. It returns err, or a new error if the files that
// were read differ from those that were previewed.
func (o *offer) judge(read digests, err error) error {
	if o.stage != rollout.Loading {
		return err
	}
	if err == nil && !maps.Equal(read, o.digests) {
		err = refusalError{errEdited, "solovip reload --all"}
	}
	o.stage = rollout.Loaded
	if err != nil {
		o.stage = rollout.Refused
	}
	return err
}

// ReloadAll reloads all nodes, with this node in the lead.
func (p *Previewer) ReloadAll(ctx context.Context, r control.ReloadAllRequest) (control.ReloadAllResult, error) {
	cluster := p.Loader.parts.Cluster
	if cluster.Called == nil || cluster.Called.Reloads == nil {
		return control.ReloadAllResult{}, peercall.ErrNoMeshKey
	}
	nodes := map[string]rollout.Node{p.Name: p}
	peers, _ := cluster.Members().Others(p.Name)
	for _, name := range peers {
		nodes[name] = peercall.Peer{Client: cluster.Calls, Name: name}
	}
	return rollout.Run(ctx, nodes, r), nil
}

// Plan implements [rollout.Node].
func (p *Previewer) Plan(ctx context.Context) (rollout.Plan, error) { return p.PlanFor(ctx, p.Name) }

// Load implements [rollout.Node].
func (p *Previewer) Load(_ context.Context, plan string) error {
	return p.LoadFor(p.Name, plan, boottime.Now().Add(member.ReloadLimit))
}

// PlanFor previews this node's files for the node named caller, which may then order the reload with LoadFor.
func (p *Previewer) PlanFor(ctx context.Context, caller string) (rollout.Plan, error) {
	seen, err := p.look(ctx)
	if err != nil {
		return rollout.Plan{}, err
	}
	l := p.Loader
	plan := rollout.Plan{File: l.opt.File, Warnings: seen.next.warnings()}
	if seen.refusal != nil {
		plan.Refusal = seen.refusal.Error()
		plan.Remedy = "solovip config check; correct the configuration, then: solovip reload --all"
	}
	if refused, hasRemedy := errors.AsType[refusalError](seen.refusal); hasRemedy {
		plan.Remedy = refused.remedy
	}
	if caller != p.Name {
		seen.withholdQuotes(&plan)
	}
	if plan.Refusal != "" {
		return plan, nil
	}
	plan.ID = rand.Text()
	seen.describe(&plan)
	p.InLoop(func() {
		if l.offer.stage == rollout.Loading {
			err = errors.New("a reload is already in progress")
			return
		}
		l.offer = offer{
			id: plan.ID, caller: caller, until: boottime.Now().Add(offerLasts),
			digests: seen.next.digests, stamps: seen.next.read.Stamps(), stage: rollout.NotOrdered,
		}
	})
	return plan, err
}

func (s sighting) describe(plan *rollout.Plan) {
	plan.Unchanged = s.unchanged
	plan.Changes = s.changes[:min(len(s.changes), maxChanges)]
	plan.Outcome = s.outcome
	plan.Outline = confdiff.OutlineOf(s.next.Next)
	plan.Troubles = standing.Of(s.change.Claims)
	for _, c := range s.change.Claims {
		if c.Held {
			plan.Holds += max(1, len(s.change.Running.Claims[c.Name].Addresses))
		}
		if c.Down {
			plan.Down = append(plan.Down, c.Name)
		}
	}
}

// maxChanges keeps a plan small enough for one message of the mesh.
const maxChanges = 200

// withholdQuotes reduces most findings to their positions, before the plan is sent to another node. Their texts quote the file, and a
// faulty line may contain a password.
func (s sighting) withholdQuotes(plan *rollout.Plan) {
	const more = "run `solovip reload --dry-run` on that node for details"
	plan.Warnings = nil
	for _, f := range s.next.findings[:min(len(s.next.findings), maxChanges)] {
		if slices.Contains(s.aboutUnits, f) {
			plan.Warnings = append(plan.Warnings, previewLine(f))
			continue
		}
		kind := "a warning"
		if f.Severity == config.Error {
			kind = "an error"
		}
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("%s%v has %s: %s", errorMark(f), f.Pos, kind, more))
	}
	if _, inOurWords := errors.AsType[refusalError](s.refusal); s.refusal != nil && !inOurWords {
		plan.Refusal = "the configuration contains an error; " + more
	}
}

// LoadFor starts the reload of the files that were previewed for the caller. It refuses if the files have been edited since, or if the
// deadline until has passed.
func (p *Previewer) LoadFor(caller, plan string, until time.Time) error {
	l := p.Loader
	var stamps member.Stamps
	p.InLoop(func() { stamps = l.offer.stamps })
	// This is checked before the reload, because the worker for virtual servers reads the files itself, and does not compare them.
	if !maps.Equal(stamps, stamps.Again()) {
		return errEdited
	}
	err := errNoOffer
	p.InLoop(func() {
		o := &l.offer
		now := boottime.Now()
		isOffered := o.stage == rollout.NotOrdered && o.id == plan && o.caller == caller
		if !isOffered || now.After(o.until) || now.After(until) {
			return
		}
		l.bg.Log.Info("reloading, because an operator ran `solovip reload --all`", "member", caller)
		err = p.AskWorkers()
		if err == nil {
			o.stage = rollout.Loading
		}
	})
	return err
}

// Progress implements [rollout.Node].
func (p *Previewer) Progress(_ context.Context, plan string) (progress rollout.Progress, _ error) {
	p.InLoop(func() {
		if o := p.Loader.offer; o.id == plan {
			progress.Stage = o.stage
		}
		if progress.Stage == rollout.Loaded {
			progress.Troubles = standing.Of(node.Standing(p.Node, boottime.Now()))
		}
	})
	return progress, nil
}
