package script

import (
	"errors"
	"fmt"
	"os/exec"
	"os/user"
	"path/filepath"
	"syscall"
)

// Round remembers the users, directories and interpreters that many targets have in common. Use a new one for each pass over them.
type Round struct {
	accounts map[string]account
	dirs     map[string]string
	lacking  map[string]bool
}

// NewRound returns a Round that has looked nothing up.
func NewRound() *Round {
	return &Round{accounts: map[string]account{}, dirs: map[string]string{}, lacking: map[string]bool{}}
}

// lacks reports whether an interpreter cannot be run.
func (r *Round) lacks(interpreter string) bool {
	lacking, known := r.lacking[interpreter]
	if !known {
		_, err := exec.LookPath(interpreter)
		lacking = err != nil
		r.lacking[interpreter] = lacking
	}
	return lacking
}

type account struct {
	ids  string // of the user and all groups; empty: they are those of this process
	flaw string
}

func (r *Round) account(spec string) account {
	a, known := r.accounts[spec]
	if known || spec == "" {
		return a
	}
	ids, err := Credential(spec)
	name, noUser := errors.AsType[user.UnknownUserError](err)
	group, noGroup := errors.AsType[user.UnknownGroupError](err)
	switch {
	case noUser:
		a.flaw = "the user " + string(name) + " does not exist"
	case noGroup:
		a.flaw = "the group " + string(group) + " does not exist"
	case err != nil:
		a.flaw = "the user " + spec + " cannot be looked up"
	case ids != nil:
		a.ids = fmt.Sprint(*ids)
	}
	r.accounts[spec] = a
	return a
}

// version changes whenever a file is replaced or written, or gets another owner, mode or access control list.
type version struct {
	inode         uint64
	size, changed int64
}

func versionOf(path string) version {
	var file syscall.Stat_t
	_ = syscall.Stat(path, &file) // a file that has just vanished differs from what it was
	return version{file.Ino, file.Size, file.Ctim.Nano()}
}

// access has all that decides whether a user may execute a file.
type access struct {
	ids  string
	file version
	dirs string
}

// accessToDir describes the owners and modes of a directory and of those above it.
func (r *Round) accessToDir(path string) string {
	if known, ok := r.dirs[path]; ok {
		return known
	}
	var dir syscall.Stat_t
	_ = syscall.Stat(path, &dir) // as in versionOf
	text := fmt.Sprint(" ", dir.Mode, dir.Uid, dir.Gid)
	if parent := filepath.Dir(path); parent != path {
		text += r.accessToDir(parent)
	}
	r.dirs[path] = text
	return text
}
