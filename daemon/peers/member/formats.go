package member

import (
	"log/slog"
	"path/filepath"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/internal/disk/format"
	"github.com/solovip/solovip/node/permission"
)

// The state that a daemon stores on disk may have been written by a different release of solovip, after an upgrade or a downgrade. This
// file refuses state that is too new, and migrates state of format 1, the oldest format (see docs/reference/formats.md).

// NewerError is returned when the daemon finds its state in the format of a newer release.
type NewerError struct{ Err error }

// Is makes the error match ErrConfig, so that the process exits as it does for an invalid configuration. In both cases a restart would not
// help, and an operator has to act.
func (NewerError) Is(target error) bool { return target == ErrConfig }

// Unwrap returns the underlying error, which names the file.
func (e NewerError) Unwrap() error { return e.Err }

// Error returns the text of the underlying error.
func (e NewerError) Error() string { return e.Err.Error() }

// RefuseNewer returns an error if the state file node.json in the directory has the format of a newer release. The daemon cannot read such
// a file, and starting without it would lose fencing tokens and votes. OpenStore deals with all other faults of the file.
func RefuseNewer(dir string) error {
	_, err := background.Within(background.DiskAnswers, func() (Stored, error) { return ReadStored(filepath.Join(dir, "node.json")) })
	if format.Refused(err) {
		return NewerError{err}
	}
	return nil
}

// ofFormat1 reports whether this is the state of a cluster member in format 1. That format has fencing tokens, but neither the cluster's
// name nor its members.
func (s Stored) ofFormat1() bool {
	return s.Cluster == "" && len(s.Enrolled.Members.List) == 0 && len(s.Tokens) > 0
}

// MigrateMembers adds the list of members to a state of format 1. In mode quorum, a node without a stored list takes itself to be starting
// for the first time, and takes no VIP until it has reached every member. To avoid that after an upgrade, the list in the configuration
// file is recorded as the one on which the members have agreed. In mode lease this is not needed, because the witness has the list.
func (s *Store) MigrateMembers(file arbiter.Members) {
	if !s.format1 || file.Mode != arbiter.ModeQuorum {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// There is no need to write the file here. The daemon tests its disk by writing the state, and does so right after its start: see
	// WatchDisk.
	s.data.Enrolled = permission.Enrolled{Revision: 1, Settled: true, Members: file, File: file}
}

// LogUnread logs that a file of a newer release is ignored. It is for files without which a node can still run.
func LogUnread(log *slog.Logger, err error) {
	log.Warn("ignoring a file that was written by a newer release of solovip; the file is left unchanged", "err", err)
}
