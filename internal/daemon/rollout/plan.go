package rollout

import (
	"context"

	"github.com/solovip/solovip/internal/core/standing"
	"github.com/solovip/solovip/internal/daemon/confdiff"
	"github.com/solovip/solovip/internal/daemon/tryout"
)

// Node is this node or another one.
type Node interface {
	// Plan previews its files.
	Plan(ctx context.Context) (Plan, error)
	// Load begins to load what its last Plan has read.
	Load(ctx context.Context, plan string) error
	// Progress says what has become of that.
	Progress(ctx context.Context, plan string) (Progress, error)
}

// Plan is what a reload would do on one node. It travels to another one, so it has no secret, and no digest of a file.
type Plan struct {
	ID        string   `json:"id"` // random
	File      string   `json:"file"`
	Refusal   string   `json:"refusal,omitempty"` // why the node would refuse its files
	Remedy    string   `json:"remedy,omitempty"`
	Unchanged bool     `json:"unchanged,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
	Changes   []string `json:"changes,omitempty"`

	Outcome tryout.Outcome   `json:"outcome"`
	Outline confdiff.Outline `json:"outline,omitempty"` // after the reload

	// How the node stands before the reload.
	Holds    int               `json:"holds"`          // the number of its VIPs
	Down     []string          `json:"down,omitempty"` // the claims that nobody serves
	Troubles standing.Troubles `json:"troubles,omitempty"`
}

// Stage is how far a node is with a plan.
type Stage string

// The stages.
const (
	Unknown    Stage = "" // the node has forgotten the plan, as at a restart
	NotOrdered Stage = "not-ordered"
	Loading    Stage = "loading"
	Refused    Stage = "refused"
	Loaded     Stage = "loaded"
)

// Progress is how a node stands after the order to load.
type Progress struct {
	Stage    Stage             `json:"stage"`
	Troubles standing.Troubles `json:"troubles,omitempty"`
}
