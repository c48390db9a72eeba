package daemon

import (
	"path/filepath"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/format"
	"github.com/solovip/solovip/permission"
)

// newerState is the error of a daemon that finds its state in a newer format. Like ErrConfig, it lasts until an operator acts.
type newerState struct{ error } //nolint:errname // it is named after what was found

// Is makes the process end as after errors in the configuration, because a restart would not help.
func (newerState) Is(target error) bool { return target == ErrConfig }

// Unwrap returns the error with the file's name.
func (e newerState) Unwrap() error { return e.error }

// refuseNewer returns an error if a newer release has written the node.json in the directory. To start without it would lose tokens and
// promises. openStore deals with all other faults of the file.
func refuseNewer(dir string) error {
	_, err := within(diskAnswers, func() (stored, error) { return readStored(filepath.Join(dir, "node.json")) })
	if format.Refused(err) {
		return newerState{err}
	}
	return nil
}

// ofFormat1 reports whether a member has taken part in a cluster with a release of format 1, which stored neither the cluster nor its
// members.
func (s stored) ofFormat1() bool {
	return s.Cluster == "" && len(s.Enrolled.Members.List) == 0 && len(s.Tokens) > 0
}

// migrateMembers stores the list in the file as the one that a member of format 1 has followed so far. Without that the upgrade would
// count as the first start, at which a node in mode quorum waits for every member. In mode lease the witness has the list.
func (s *store) migrateMembers(file arbiter.Members) {
	if !s.format1 || file.Mode != arbiter.ModeQuorum {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data.Enrolled = permission.Enrolled{Revision: 1, Settled: true, Members: file, File: file} // watchStorage writes it at once
}

// unreadFormat is logged for a file of a newer release without which a node can run.
const unreadFormat = "a file of a newer release is not used, and stays as it is"
