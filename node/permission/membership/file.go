package membership

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// After the first start, the list of members in the configuration file is only a request: the list that the members have agreed on is what
// counts. The code here turns an edit of the configuration file into a requested change, or rejects the edit.
//
// a.draft is this member's persistent state, including changes that are not on disk yet. a.draft.Members is the agreed list, and
// a.draft.File is the list that the configuration file had last time. An edit is noticed by comparing the file with a.draft.File.

// Rejection is why an edit of the configuration file is not followed. The zero Rejection is none.
type Rejection struct {
	Code             RejectionCode
	FileMode, Agreed arbiter.Mode   // with ChangesMode
	Change           arbiter.Change // with Impossible
	Err              error          // with Impossible
}

// RejectionCode is the kind of a Rejection.
type RejectionCode uint8

// The kinds of rejection.
const (
	Followed       RejectionCode = iota
	ChangesMode                  // permissions of different modes do not exclude each other
	ChangesSeveral               // the members change one at a time
	Impossible                   // the change does not fit the agreed list
)

// File returns the list in the configuration file.
func (a *Agreement) File() arbiter.Members { return a.file }

// FileStale reports whether the file is ignored: it differs from the agreed list, and nobody has edited it.
func (a *Agreement) FileStale() bool { return a.fileStale }

// Rejection returns why the last edit of the file is not followed.
func (a *Agreement) Rejection() Rejection { return a.rejection }

// FileChanged handles the list in the configuration file at a start or a reload. The requested change is the difference from the
// previous file, not from the agreed list. Otherwise, after a member was added by a command on another node, a reload here with the old
// file would remove that member again.
func (a *Agreement) FileChanged(file arbiter.Members) {
	previous := a.draft.File
	agreed := a.draft.Members
	steps := previous.Changes(file)
	a.file = file
	a.fileStale = false
	a.rejection = Rejection{}
	switch {
	case len(previous.List) == 0: // the first file is no edit
	case file.Same(agreed):
		// a.wanted is the queue of changes that have not been agreed on yet. Suppose that the operator adds n4 to the file, and removes it
		// again while the addition is still queued. The removal has to be queued too: the last request about a member wins, so it cancels
		// the addition. The zero time queues a change without a time limit.
		if len(a.wanted) > 0 {
			a.Want(time.Time{}, steps...)
		}
	case file.Same(previous): // nobody has edited it, so the agreed list has changed without it
		a.fileStale = true
	case file.Mode != agreed.Mode:
		a.rejection = Rejection{Code: ChangesMode, FileMode: file.Mode, Agreed: agreed.Mode}
	// The file has the agreed mode now, but the previous file did not. That one cannot have described this cluster, so the difference
	// between the two lists is not taken as a request.
	case file.Mode != previous.Mode:
		a.fileStale = true
	case len(steps) > 1 && !isReplacement(steps):
		a.rejection = Rejection{Code: ChangesSeveral}
	default:
		a.Want(time.Time{}, steps...)
	}
	// A rejected file is not remembered, so that its correction is compared with the last good one.
	if a.rejection.Code == Followed && !file.Same(previous) {
		a.draft.File = file
		a.draft.Revision++
	}
}

// isReplacement reports whether the steps remove one member and then add one.
func isReplacement(steps []arbiter.Change) bool {
	return len(steps) == 2 && steps[0].Remove != "" && steps[1].Remove == ""
}

// FileRewritten handles a file into which solovip itself has written the agreed list. That is no operator's edit, so it takes back
// no change that is still wanted, such as the second half of a replacement.
func (a *Agreement) FileRewritten(file arbiter.Members) {
	wanted := a.wanted
	a.wanted = nil
	a.FileChanged(file)
	a.wanted = wanted
}
