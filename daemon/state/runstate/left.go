package runstate

import (
	"os"
	"path/filepath"
	"time"

	"github.com/solovip/solovip/checks/bfd/speaker"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/vrrp"
)

// In a live upgrade, the old process leaves its VIPs and services in place, and adds a "note" to the run state that lists them. This file
// writes that note, and reads it in the new process.

// Left is the note in which a run lists what it has left in place for a live upgrade.
type Left = restart.Left

// handedOver is the content of a separate file with some fields of Left. The last release writes and reads them there too, so
// moving them would break a live upgrade and the way back.
type handedOver struct {
	Claims    []string                 `json:"claims"`
	Sequences map[string]vrrp.Sequence `json:"sequences,omitempty"`
	Sessions  []speaker.Kept           `json:"bfd,omitempty"`
}

func (r *State) handedOverFile() string {
	return filepath.Join(filepath.Dir(r.path), "handed-over.json")
}

// Leave writes the note for a live upgrade, which allows the next process to adopt the kept claims with their fencing tokens.
func (r *State) Leave(now time.Time, s *settings.Settings, kept map[string]node.Kept, left *Left) error {
	// The separate file lists the claims that an operator has moved away from this node with `solovip handover`. A failure to write the
	// file matters only if there is such a claim, because the next process might take that claim back.
	if err := durable.ReplaceJSON(r.handedOverFile(), handedOver{left.HandedOver, left.Sequences, left.Sessions}, 0o600); err != nil && len(left.HandedOver) > 0 {
		return err
	}
	left.Hand(now, s, kept, r.Data.Claims)
	r.Data.Left = left
	err := r.Write()
	if err != nil {
		r.Data.Left = nil
	}
	return err
}

// Take returns what the previous run has left in place, or nil if it left no note. It deletes the note, so that no later run adopts the
// same claims again.
func (r *State) Take() (*Left, error) {
	var given handedOver
	// Without this file, earlier handovers are forgotten and the priorities decide, as they do after a restart.
	if durable.ReadJSON(r.handedOverFile(), &given) == nil {
		_ = os.Remove(r.handedOverFile())
	}
	left := r.Data.Left
	if left == nil {
		return nil, nil
	}
	r.Data.Left, left.HandedOver, left.Sequences, left.Sessions = nil, given.Claims, given.Sequences, given.Sessions
	return left, r.Write()
}
