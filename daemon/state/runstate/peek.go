package runstate

import (
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon/executor/restart"
	"github.com/solovip/solovip/internal/host/boottime"
)

// Peek reads the run state for a process that does not hold the lock of the run directory, and changes nothing. The result is empty if the
// file is unusable or from an earlier boot. Unlike Open, Peek does not move a damaged file aside, because the next run has to notice the
// damage.
func Peek(dir string) Data {
	data, _, err := readRunData(control.RunStateFile(dir))
	if err != nil {
		return Data{}
	}
	if boot, err := boottime.ID(); err != nil || data.Boot != boot {
		return Data{}
	}
	return *data
}

// Adoptable reports whether a claim was left in place whose permission has not expired yet, so that a successor could still adopt it.
func (d Data) Adoptable(now time.Time) bool {
	if d.Left == nil {
		return false
	}
	for _, c := range d.Left.Claims {
		if restart.SinceBoot(now) < c.Until {
			return true
		}
	}
	return false
}

// Disown deletes the note of a live upgrade, so that the next run adopts nothing, and cleans up as it would after a crash. Call it only
// while no daemon is using the directory.
func Disown(dir string) error {
	if Peek(dir).Left == nil {
		return nil
	}
	state, err := Open(dir)
	if err != nil {
		return err
	}
	_, err = state.Take()
	return err
}
