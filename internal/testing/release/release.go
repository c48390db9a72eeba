package release

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Release is a line of RELEASES.
type Release struct {
	Commit string // the full id
	Format int    // the version of its stored formats and messages
	Number string // what people call it, as in 0.3.0
}

// ErrNoHistory says that a release cannot be built here, as in a source archive or a shallow clone.
var ErrNoHistory = errors.New("the git history lacks the commit")

// Compare orders the numbers of two releases.
func Compare(a, b string) int {
	return slices.CompareFunc(strings.Split(a, "."), strings.Split(b, "."), func(x, y string) int {
		return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y))
	})
}

// Short returns the start of the commit's id. The program that Binary builds has it as its version.
func (r Release) Short() string { return r.Commit[:min(8, len(r.Commit))] }

// All returns the releases, oldest first: at least one. The working directory has to be in the repository.
func All() ([]Release, error) {
	dir, err := root()
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(dir, list))
	if err != nil {
		return nil, err
	}
	return parse(string(text))
}

// Newest returns the last of All.
func Newest() (Release, error) {
	all, err := All()
	if err != nil {
		return Release{}, err
	}
	return all[len(all)-1], nil
}

const list = "RELEASES"

// root returns the nearest folder with the list, from the working directory upwards.
func root() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, list)); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("no file %s in %s or above: run this in the repository", list, start)
		}
	}
}

var entry = regexp.MustCompile(`^([0-9a-f]{40})\s+([1-9][0-9]*)\s+(\d+\.\d+\.\d+)\s+\d{4}-\d\d-\d\d$`)

func parse(text string) ([]Release, error) {
	var all []Release
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		m := entry.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("%s:%d: want the full id of a commit, a format version, a number and a date, not %q", list, i+1, line)
		}
		format, err := strconv.Atoi(m[2])
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", list, i+1, err)
		}
		if len(all) > 0 && format < all[len(all)-1].Format {
			return nil, fmt.Errorf("%s:%d: the format version goes back: list the oldest release first", list, i+1)
		}
		if len(all) > 0 && Compare(m[3], all[len(all)-1].Number) <= 0 {
			return nil, fmt.Errorf("%s:%d: the number has to be above that of the line before", list, i+1)
		}
		all = append(all, Release{Commit: m[1], Format: format, Number: m[3]})
	}
	if len(all) == 0 {
		return nil, errors.New(list + " names no release")
	}
	return all, nil
}

// Source returns the folder with the files of the release. It is shared: copy it before changing anything.
func (r Release) Source(ctx context.Context) (string, error) {
	return r.once(ctx, "source", func(target string) error {
		repository, err := root()
		if err != nil {
			return err
		}
		if err := run(ctx, repository, "git", "cat-file", "-e", r.Commit+"^{commit}"); err != nil {
			return fmt.Errorf("%w: in a shallow clone run `git fetch --unshallow`, "+
				"and in place of an archive use a clone: %w", ErrNoHistory, err)
		}
		archive := target + ".tar"
		defer os.Remove(archive)
		if err := run(ctx, repository, "git", "archive", "--output", archive, r.Commit); err != nil {
			return err
		}
		if err := os.Mkdir(target, 0o755); err != nil {
			return err
		}
		return run(ctx, target, "tar", "-xf", archive)
	})
}

// Binary returns the path of the release's program, as its own `make build` builds it. The first call can take minutes.
func (r Release) Binary(ctx context.Context) (string, error) {
	source, err := r.Source(ctx)
	if err != nil {
		return "", err
	}
	return r.once(ctx, "solovip", func(target string) error {
		bin := filepath.Join(source, "bin")
		defer os.RemoveAll(bin)
		// What the caller's make or race detector has set must not get into a program that is kept.
		err := run(ctx, source, "env", "MAKEFLAGS=", "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false", "GOWORK=off",
			"make", "build", "VERSION="+r.Short())
		if err != nil {
			return err
		}
		return os.Rename(filepath.Join(bin, "solovip"), target)
	})
}

// once returns the path of name in the release's cache. If it is missing, one process creates it while the others
// wait. It gets its name only when it is complete.
func (r Release) once(ctx context.Context, name string, create func(target string) error) (_ string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("release %s: %w", r.Short(), err)
		}
	}()
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "solovip", "releases", r.Commit, name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	held, err := lock(ctx, path+".lock")
	if err != nil {
		return "", err
	}
	defer held.Close()
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	partial := path + ".partial"
	if err := os.RemoveAll(partial); err != nil {
		return "", err
	}
	if err := create(partial); err != nil {
		return "", err
	}
	return path, os.Rename(partial, path)
}

// lock waits for the lock on a file. Closing the file frees it, and so does the end of the process.
func lock(ctx context.Context, path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	for {
		// A call that blocks could not be ended by the context.
		if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
			return f, nil
		}
		if errors.Is(err, syscall.EWOULDBLOCK) {
			select {
			case <-time.After(100 * time.Millisecond):
				continue
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return nil, errors.Join(fmt.Errorf("wait for %s: %w", path, err), f.Close())
	}
}

func run(ctx context.Context, dir string, command ...string) error {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = dir
	// The compiler that make has started ends with it, and so writes nothing once the lock is free.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, bytes.TrimSpace(out))
	}
	return nil
}
