package script

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Some programs run only at a failover, so nobody notices when one is deleted. This file checks such a program again and again, without
// running it.

const (
	// Patience is how long a file that used to be there may be missing before that counts. A package upgrade can remove it for a moment.
	Patience = 15 * time.Second
	// shortPatience is the same for other flaws, such as a wrong mode while a script is being replaced.
	shortPatience = 5 * time.Second
)

// Target is what has to be in order for a command to start. It has none of the command's other arguments, and can be a key in a map.
type Target struct {
	Program string
	File    string // the script in the first argument, if Program is an interpreter
	User    string // as in [Script]
	ByShell bool   // a shell starts the program, so a script needs no #! line
}

// TargetOf returns the Target of a command line, which must not be empty.
func TargetOf(args []string, user string) Target {
	t := Target{Program: args[0], User: user}
	if len(args) > 1 && isInterpreter(args[0]) && filepath.IsAbs(args[1]) {
		t.File = args[1]
	}
	if filepath.Base(args[0]) == "node" && !strings.HasSuffix(t.File, "js") {
		t.File = "" // Node.js adds the extension itself, as in `node /srv/app/dist/main`
	}
	return t
}

// Flaw says why a command could not be started. The zero Flaw means that it could.
type Flaw struct {
	Why string // a clause without the command's arguments, so that other hosts may see it
	// Mountable says that a file is missing in a place where a disk might be mounted later.
	Mountable bool

	missing bool
}

func missingFile(why, name string) Flaw {
	return Flaw{Why: why, Mountable: mountable(name), missing: true}
}

// Watch follows one Target over time. The zero Watch has not looked yet.
type Watch struct {
	flaw   Flaw
	worked bool      // at some look
	since  time.Time // the first of the failed looks in a row
	counts bool

	// The fields below save work while nothing changes.
	allowed      access   // with which the user was last allowed to execute the program
	read         version  // of the program, when its first line was last found in order
	interpreters []string // that this line needs
}

// Flaw returns why the command cannot be started, once that has lasted for a while. A flaw at the very first look counts at once, so that
// a host which has just booted without the program never passes for healthy.
func (w *Watch) Flaw() Flaw {
	if !w.counts {
		return Flaw{}
	}
	return w.flaw
}

// Works reports whether the last look has found nothing wrong.
func (w *Watch) Works() bool { return w.worked && w.flaw == Flaw{} }

// Suspicious reports whether the last look has found a flaw that does not count yet. Look again soon then, because two short absences
// would otherwise pass for a long one.
func (w *Watch) Suspicious() bool { return w.flaw != Flaw{} && !w.counts }

// Look checks the target once. It blocks for as long as the program's file system does not respond.
func (w *Watch) Look(r *Round, t Target) {
	wasFine := w.flaw == Flaw{}
	w.flaw = w.check(r, t)
	if w.flaw == (Flaw{}) {
		w.worked, w.counts = true, false
		return
	}
	if wasFine {
		w.since = time.Now()
	}
	patience := shortPatience
	if w.flaw.missing {
		patience = Patience
	}
	w.counts = w.counts || !w.worked || time.Since(w.since) >= patience
}

// check makes the tests of [Runnable], and also looks at the user and at the files that the program will need at once.
func (w *Watch) check(r *Round, t Target) Flaw {
	account := r.account(t.User)
	if account.flaw != "" {
		return Flaw{Why: account.flaw}
	}
	path, err := exec.LookPath(t.Program)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, exec.ErrNotFound):
		return missingFile("the program does not exist", t.Program)
	case err != nil:
		return Flaw{Why: "the program is not executable"}
	}
	file := versionOf(path)
	if account.ids != "" {
		// Only a process of that user can find out for sure, so ask again only after a change.
		now := access{account.ids, file, r.accessToDir(filepath.Dir(path))}
		if now != w.allowed && !permitted(path, t.User) {
			return Flaw{Why: forbidden(t.User).Error()}
		}
		w.allowed = now
	}
	if t.File != "" {
		if _, err := os.Stat(t.File); err != nil {
			return missingFile("the script in its first argument does not exist", t.File)
		}
	}
	if file == w.read && !slices.ContainsFunc(w.interpreters, r.lacks) {
		return Flaw{}
	}
	interpreters, flaw := checkFirstLine(r, path, t.ByShell)
	if flaw == (Flaw{}) {
		w.read, w.interpreters = file, interpreters
	}
	return flaw
}

// checkFirstLine returns the interpreters that a program needs, or the flaw of its first line.
func checkFirstLine(r *Round, path string, byShell bool) ([]string, Flaw) {
	words, err := interpreterOf(path)
	_, isFlaw := errors.AsType[*NotRunnableError](err)
	switch {
	case byShell && errors.Is(err, errNoShebang):
		return nil, Flaw{}
	case err != nil && !isFlaw:
		return nil, Flaw{Why: "the program cannot be read"}
	case err != nil && len(words) > 0:
		return nil, missingFile(err.Error(), words[0])
	case err != nil:
		return nil, Flaw{Why: err.Error()}
	}
	byEnv := len(words) == 2 && filepath.Base(words[0]) == "env" && !strings.HasPrefix(words[1], "-") // as in #!/usr/bin/env python3
	switch {
	case !byEnv:
		return words[:min(1, len(words))], Flaw{}
	case r.lacks(words[1]):
		return nil, missingFile(missingInterpreter(words[1]).Error(), words[1])
	}
	return words, Flaw{}
}

// systemDirs are the places for programs over which nobody mounts a service's disk.
var systemDirs = []string{ //nolint:gochecknoglobals // a table
	"/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin", "/usr/libexec", "/usr/lib/ocf",
	"/etc/init.d", "/etc/solovip", "/etc/keepalived",
}

// mountable reports whether mounting a disk might make a missing program appear.
func mountable(name string) bool {
	if strings.Contains(name, "/") {
		inSystem := slices.ContainsFunc(systemDirs, func(dir string) bool { return strings.HasPrefix(filepath.Clean(name), dir+"/") })
		return !inSystem || behindDanglingLink(name)
	}
	return slices.ContainsFunc(filepath.SplitList(os.Getenv("PATH")), func(dir string) bool {
		_, err := os.Lstat(filepath.Join(dir, name)) // it succeeds for a link whose target is missing
		return err == nil
	})
}

// behindDanglingLink reports whether a missing file, or a directory above it, is a symbolic link to something that is not there.
func behindDanglingLink(path string) bool {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); err == nil {
			_, err = os.Stat(path)
			return err != nil
		}
	}
	return false
}
