package runstate

import (
	"time"

	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/node"
)

// Left is what a run has left in place. Its successor holds it as soon as this run is dead.
type Left struct {
	Mode      string               `json:"mode"`
	Claims    map[string]LeftClaim `json:"claims"`
	Scripts   map[string]bool      `json:"scripts,omitempty"`   // whether each tracked script is up
	BFD       map[string]bool      `json:"bfd,omitempty"`       // the same for BFD sessions
	Processes map[string]bool      `json:"processes,omitempty"` // and for tracked processes
	Files     map[string]int       `json:"files,omitempty"`     // by path: the last number of each tracked file
}

// LeftClaim is the permission for one claim. Times are counted from the boot.
type LeftClaim struct {
	Leased   time.Duration `json:"leased_ns,omitempty"`
	Promised time.Duration `json:"promised_ns,omitempty"`
	Lasts    time.Duration `json:"lasts_ns,omitempty"` // how long the promises bind
	// Until is the latest time at which the claim may be adopted: the end of the permission or, in the modes
	// without one, well before a backup misses the third advert.
	Until time.Duration `json:"until_ns"`
}

// SinceBoot returns a time of the boot clock as the file has it; 0: the zero time.
func SinceBoot(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Duration(t.UnixNano())
}

// AtBoot is the reverse of SinceBoot.
func AtBoot(d time.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return boottime.At(d)
}

// Leave records that a successor may adopt what is held, and with which tokens.
func (r *State) Leave(left *Left, kept map[string]node.Kept) error {
	for name, k := range kept {
		c := r.Data.Claims[name]
		c.Token = k.Token
		r.Data.Claims[name] = c
	}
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
