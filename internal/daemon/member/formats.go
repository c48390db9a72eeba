package member

import (
	"log/slog"
	"path/filepath"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/daemon/background"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/permission"
)

// NewerError is the error of a daemon that finds its state in a newer format. Like ErrConfig, it lasts until an operator acts.
type NewerError struct{ Err error }

// Is makes the process end as after errors in the configuration, because a restart would not help.
func (NewerError) Is(target error) bool { return target == ErrConfig }

// Unwrap returns the error with the file's name.
func (e NewerError) Unwrap() error { return e.Err }

// Error returns the text of that error.
func (e NewerError) Error() string { return e.Err.Error() }

// RefuseNewer returns an error if a newer release has written the node.json in the directory. To start without it would lose tokens and
// promises. OpenStore deals with all other faults of the file.
func RefuseNewer(dir string) error {
	_, err := background.Within(background.DiskAnswers, func() (Stored, error) { return ReadStored(filepath.Join(dir, "node.json")) })
	if format.Refused(err) {
		return NewerError{err}
	}
	return nil
}

// ofFormat1 reports whether a member has taken part in a cluster with a release of format 1, which stored neither the cluster nor its
// members.
func (s Stored) ofFormat1() bool {
	return s.Cluster == "" && len(s.Enrolled.Members.List) == 0 && len(s.Tokens) > 0
}

// MigrateMembers stores the list in the file as the one that a member of format 1 has followed so far. Without that the upgrade would
// count as the first start, at which a node in mode quorum waits for every member. In mode lease the witness has the list.
func (s *Store) MigrateMembers(file arbiter.Members) {
	if !s.format1 || file.Mode != arbiter.ModeQuorum {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data.Enrolled = permission.Enrolled{Revision: 1, Settled: true, Members: file, File: file} // the first test of the disk writes it at once
}

// LogUnread logs a file of a newer release without which a node can run.
func LogUnread(log *slog.Logger, err error) {
	log.Warn("ignoring a file that was written by a newer release of solovip; the file is left unchanged", "err", err)
}
