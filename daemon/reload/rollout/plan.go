package rollout

import (
	"context"

	"github.com/solovip/solovip/daemon/reload/confdiff"
	"github.com/solovip/solovip/daemon/reload/tryout"
	"github.com/solovip/solovip/node/standing"
)

// This file defines what the node that leads the reload asks of each node, and what it gets back.

// Node is a node that can be reloaded. It may be the local node or a peer.
type Node interface {
	// Plan reads the node's files, and returns a preview of loading them.
	Plan(ctx context.Context) (Plan, error)
	// Load starts to load the files that were read for the plan with this ID.
	Load(ctx context.Context, plan string) error
	// Progress returns how far the node has got with that plan.
	Progress(ctx context.Context, plan string) (Progress, error)
}

// Plan is what a reload would do on one node. It is sent to other nodes, so it must contain neither secrets nor digests of files.
type Plan struct {
	ID        string   `json:"id"` // random
	File      string   `json:"file"`
	Refusal   string   `json:"refusal,omitempty"` // why the node would reject its files
	Remedy    string   `json:"remedy,omitempty"`
	Unchanged bool     `json:"unchanged,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
	Changes   []string `json:"changes,omitempty"`

	Outcome tryout.Outcome   `json:"outcome"`
	Outline confdiff.Outline `json:"outline,omitempty"` // a summary of the new configuration, for comparing the nodes

	// The remaining fields describe the node's state before the reload.
	Holds    int               `json:"holds"`          // how many VIPs the node holds
	Down     []string          `json:"down,omitempty"` // the claims that nobody serves
	Troubles standing.Troubles `json:"troubles,omitempty"`
}

// Stage says how far a node has got with a plan.
type Stage string

// The stages.
const (
	Unknown    Stage = "" // the node does not know the plan, for example after a restart
	NotOrdered Stage = "not-ordered"
	Loading    Stage = "loading"
	Refused    Stage = "refused"
	Loaded     Stage = "loaded"
)

// Progress is a node's state after it was told to load a plan.
type Progress struct {
	Stage    Stage             `json:"stage"`
	Troubles standing.Troubles `json:"troubles,omitempty"`
}
