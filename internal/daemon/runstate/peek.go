package runstate

import (
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/internal/executor/restart"
)

// Peek returns the run state for a process that does not have the lock of the directory. It is empty if the file cannot be used.
// A damaged file stays in place, because the next run has to notice it.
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

// Adoptable reports whether a successor could still adopt a claim that was left in place.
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

// Disown deletes the note of what was left in place, so that the next run cleans up as after a crash. No run may be using the directory.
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
