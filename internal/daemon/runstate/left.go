package runstate

import (
	"time"

	"github.com/solovip/solovip/internal/executor/restart"
	"github.com/solovip/solovip/node"
	"github.com/solovip/solovip/node/settings"
)

// Left is what a run has left in place.
type Left = restart.Left

// Leave records that a successor may adopt what is held, and with which tokens.
func (r *State) Leave(now time.Time, s *settings.Settings, kept map[string]node.Kept, left *Left) error {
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
	left := r.Data.Left
	if left == nil {
		return nil, nil
	}
	r.Data.Left = nil
	return left, r.Write()
}
