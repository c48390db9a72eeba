package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/disk/format"
)

// markFile shows that a witness created the data directory. A running witness holds a lock on it.
const markFile = "solovip-witness"

// markFormat begins the mark file of a later format, before its number.
const markFormat = "format="

// etcdDir is created by etcd in the data directory. It is moved to asideDir if it belongs to another machine.
const (
	etcdDir  = "member"
	asideDir = "member-of-another-address"
)

// dataDir is a data directory that only this process uses.
type dataDir struct{ mark *os.File }

// openDir creates or checks the directory and locks it. The error says why it cannot be used.
func openDir(path string) (*dataDir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create witness data directory: %w", err)
	}
	if err := refuseForeign(path); err != nil {
		return nil, err
	}
	// MkdirAll does not change an existing directory. Nobody else may read the records.
	if err := os.Chmod(path, 0o700); err != nil {
		return nil, fmt.Errorf("cannot set the permissions of the witness data directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(path, markFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cannot open witness data directory: %w", err)
	}
	d := &dataDir{mark: f}
	if err := d.claim(path); err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

// refuseForeign returns an error if the directory has files, but not those of a witness.
func refuseForeign(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil {
		return fmt.Errorf("cannot read witness data directory: %w", err)
	}
	for _, e := range entries {
		if e.Name() == markFile {
			return nil
		}
	}
	for _, e := range entries {
		switch e.Name() {
		case etcdDir:
			return fmt.Errorf("witness data directory %s holds the data of an etcd that is not a solovip witness: choose a "+
				"different --state-dir, or list that etcd in endpoints instead of running a witness on this host", path)
		case "lost+found": // the directory is a file system of its own
		default:
			return fmt.Errorf("witness data directory %s was not created by a witness, and is not empty (it contains %s): "+
				"choose a different --state-dir", path, e.Name())
		}
	}
	return nil
}

// claim locks the mark file.
func (d *dataDir) claim(path string) error {
	err := unix.Flock(int(d.mark.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return fmt.Errorf("witness data directory %s is in use by another witness: stop that witness first", path)
	}
	if err != nil {
		return fmt.Errorf("cannot lock witness data directory %s: %w", path, err)
	}
	return nil
}

// settle writes to the mark file at which addresses the data is served. If it was served at other addresses
// before, it may be a copy. If something still answers at one of those, there would be two witnesses with the
// same ID, which nobody could tell apart. Then the data is moved aside, so that this witness starts as a new
// one, and from says where the original answers.
func (d *dataDir) settle(ctx context.Context, path string, here []string) (from string, err error) {
	text, err := io.ReadAll(d.mark)
	if err != nil {
		return "", fmt.Errorf("cannot read %s: %w", d.mark.Name(), err)
	}
	before := strings.Fields(string(text))
	if len(before) > 0 && strings.HasPrefix(before[0], markFormat) {
		if _, err := format.Parse(strings.TrimPrefix(before[0], markFormat)); err != nil {
			return "", fmt.Errorf("cannot use witness data directory %s: %w", path, err)
		}
		before = before[1:]
	}
	if slices.Equal(before, here) {
		return "", nil
	}
	if !slices.ContainsFunc(before, func(a string) bool { return slices.Contains(here, a) }) {
		from = answering(ctx, before)
	}
	if from != "" {
		aside := filepath.Join(path, asideDir)
		err = os.RemoveAll(aside)
		if err == nil {
			err = os.Rename(filepath.Join(path, etcdDir), aside)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return "", fmt.Errorf("this witness's data is a copy from the witness at %s, and cannot be moved out of the way: %w",
				from, err)
		}
	}
	err = d.mark.Truncate(0)
	if err == nil {
		_, err = d.mark.WriteAt([]byte(strings.Join(here, " ")+"\n"), 0)
	}
	if err = errors.Join(err, d.mark.Sync()); err != nil {
		return "", fmt.Errorf("cannot record the witness's addresses in its data directory: %w", err)
	}
	return from, nil
}

// answerWithin is how long an address at which the data was served may take to answer.
const answerWithin = time.Second

// answering returns the first address at which something listens; empty: there is none.
func answering(ctx context.Context, addresses []string) string {
	for _, a := range addresses {
		c, err := (&net.Dialer{Timeout: answerWithin}).DialContext(ctx, "tcp", a)
		if err == nil {
			_ = c.Close()
			return a
		}
	}
	return ""
}

// close releases the directory. The lock ends with the file descriptor.
func (d *dataDir) close() { _ = d.mark.Close() }
