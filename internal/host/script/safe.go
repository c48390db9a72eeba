package script

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Safe returns an error if anybody except root can change what a command does, because then it must not run as
// root. If the program does not exist, the error wraps fs.ErrNotExist. Safe checks the program itself, the file
// that an interpreter is told to read, and all programs among the arguments, even in a text for a shell.
func Safe(args []string) error {
	program, err := exec.LookPath(args[0])
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], fs.ErrNotExist)
	}
	files := []string{program}
	reads := isInterpreter(program)
	for _, arg := range args[1:] {
		if reads && strings.HasPrefix(arg, "/") {
			files = append(files, arg)
		}
		reads = reads && strings.HasPrefix(arg, "-") && arg != "-c"
		for word := range strings.FieldsFuncSeq(arg, func(r rune) bool { return strings.ContainsRune(" \t\n'\"`;|&<>()", r) }) {
			if info, err := os.Stat(word); strings.HasPrefix(word, "/") && err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
				files = append(files, word)
			}
		}
	}
	for _, f := range files {
		if err := safeFile(f); err != nil {
			return err
		}
	}
	return nil
}

// interpreters are programs that execute the file in their first argument. Version numbers are left out.
var interpreters = []string{"sh", "bash", "dash", "ash", "ksh", "zsh", "python", "perl", "ruby", "php", "node", "lua", "tclsh"} //nolint:gochecknoglobals // a table

func isInterpreter(program string) bool {
	return slices.Contains(interpreters, strings.TrimRight(filepath.Base(program), "0123456789."))
}

// maxLinks is the limit for symbolic links in a path. The kernel has the same limit.
const maxLinks = 40

// safeFile returns an error if anybody except root can change the file that a path leads to. The file and every
// directory on the way, also behind symbolic links, have to belong to root, and only root and root's group may
// write to them. A directory like /tmp is fine, because others cannot change root's files there.
func safeFile(path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	done, rest := "/", strings.Split(path[1:], "/")
	for links := 0; ; {
		info, err := os.Lstat(done)
		if err != nil {
			return err
		}
		if err := safeEntry(done, info); err != nil {
			return err
		}
		if info.Mode()&fs.ModeSymlink != 0 {
			to, err := os.Readlink(done)
			if err != nil {
				return err
			}
			links++
			if links > maxLinks {
				return fmt.Errorf("%s: too many symbolic links", path)
			}
			if !filepath.IsAbs(to) {
				to = filepath.Join(filepath.Dir(done), to)
			}
			done, rest = "/", slices.Concat(strings.Split(filepath.Clean(to)[1:], "/"), rest)
			continue
		}
		if len(rest) == 0 {
			return nil
		}
		done, rest = filepath.Join(done, rest[0]), rest[1:]
	}
}

// safeEntry checks one file or directory of a path.
func safeEntry(name string, info fs.FileInfo) error {
	stat, ok := info.Sys().(*syscall.Stat_t)
	mode := info.Mode()
	switch {
	case !ok:
		return fmt.Errorf("cannot determine the owner of %s", name)
	case stat.Uid != 0:
		return fmt.Errorf("%s belongs to the user %d", name, stat.Uid)
	case mode&fs.ModeSymlink != 0, mode.IsDir() && mode&fs.ModeSticky != 0:
		return nil
	case mode&0o002 != 0:
		return fmt.Errorf("everybody can write to %s", name)
	case mode&0o020 != 0 && stat.Gid != 0:
		return fmt.Errorf("the group %d can write to %s", stat.Gid, name)
	}
	return nil
}
