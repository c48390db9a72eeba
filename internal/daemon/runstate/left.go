package runstate

import (
	"os"
	"path/filepath"
	"time"

	"github.com/solovip/solovip/bfd/speaker"
	"github.com/solovip/solovip/internal/durable"
	"github.com/solovip/solovip/internal/executor/restart"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp"
)

// Left is what a run has left in place.
type Left = restart.Left

// handedOver is the file for the fields of Left that the run state has no place for.
type handedOver struct {
	Claims    []string                 `json:"claims"`
	Sequences map[string]vrrp.Sequence `json:"sequences,omitempty"`
	Sessions  []speaker.Kept           `json:"bfd,omitempty"`
}

func (r *State) handedOverFile() string {
	return filepath.Join(filepath.Dir(r.path), "handed-over.json")
}

// Leave records that a successor may adopt what is held, and with which tokens.
func (r *State) Leave(now time.Time, s *settings.Settings, kept map[string]node.Kept, left *Left) error {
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

// Take returns what the previous run left in place, and deletes that note so that no later run adopts it again.
func (r *State) Take() (*Left, error) {
	var given handedOver
	if durable.ReadJSON(r.handedOverFile(), &given) == nil { // without the file the priorities decide, as after a restart
		_ = os.Remove(r.handedOverFile())
	}
	left := r.Data.Left
	if left == nil {
		return nil, nil
	}
	r.Data.Left, left.HandedOver, left.Sequences, left.Sessions = nil, given.Claims, given.Sequences, given.Sessions
	return left, r.Write()
}
