package numberfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/filewatch"
)

// File is a file that contains a number.
type File struct {
	Path      string
	Init      *int // initial number; nil: the file is not created
	Overwrite bool // write Init even if the file exists
}

// Files watches any number of files, and remembers their numbers and which ones it has created. The zero value is
// ready to use. It exists as long as the daemon.
type Files struct {
	watcher filewatch.Watcher
	made    sync.Map // by path: a file is created only once, not at each reload
	last    memory
}

// Watch reports the number in the file: first at once, then whenever it has changed, until ctx ends. While the file
// gives no number, the last one stays valid. If there is none, report gets an error that says why. The package's
// documentation has the rules.
func (w *Files) Watch(ctx context.Context, f File, log *slog.Logger, report func(number int, err error)) {
	if err := w.make(f); err != nil {
		log.Warn("track_file cannot be created", "file", f.Path, "err", err)
	}
	w.last.at(f.Path, func(e *entry) { e.watchers++ })
	defer w.last.at(f.Path, func(e *entry) { e.watchers-- })
	changed := make(chan struct{}, 1)
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		w.watcher.Watch(ctx, f.Path, func() {
			wait.Wake(changed)
		})
	})
	follow := follower{Files: w, path: f.Path, log: log, report: report}
	for again := (<-chan time.Time)(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-again:
		}
		again = nil
		if wait := follow.look(time.Now()); wait > 0 {
			again = time.After(wait)
		}
	}
}

const (
	// goneAfter is how long a file has to be missing until it counts as 0. Editors and installers remove a file before
	// they write the new one.
	goneAfter = 250 * time.Millisecond
	// writtenAgain is how often a file is read while it is being written. The kernel reports that a writer closes a file
	// a moment before the file counts as closed, and not at all behind a symbolic link.
	writtenAgain = 50 * time.Millisecond
	// failedAgain is how often a file is read after an error. The cause may go away without a change of the file.
	failedAgain = time.Second
)

// follower is the state of one call of Watch.
type follower struct {
	*Files
	path   string
	log    *slog.Logger
	report func(number int, err error)

	missing time.Time // since when the file is missing; zero: it is there
	warned  string    // the error that was last logged
	told    string    // the last report
}

// look reads the file and reports what follows. It returns when to look again even without a change; 0: never.
func (f *follower) look(now time.Time) (again time.Duration) {
	var last entry
	f.last.at(f.path, func(e *entry) { last = *e })
	n, err := readNumber(f.path)
	missing := errors.Is(err, fs.ErrNotExist)
	if !missing {
		f.missing = time.Time{}
	} else if f.missing.IsZero() {
		f.missing = now
	}
	blank := errors.Is(err, errEmpty) || errors.Is(err, errNoFile)
	switch {
	case missing && last.number != 0 && now.Sub(f.missing) < goneAfter:
		again = goneAfter - now.Sub(f.missing)
	case err == nil, missing, blank && last.number == 0: // a file that was made by touch has never said anything
		last.number, last.known, f.warned = n, true, ""
		f.Remember(f.path, n)
	case errors.Is(err, errWritten):
		again = writtenAgain
	default:
		again = failedAgain
		f.warn(last, err)
	}
	if last.known {
		err = nil
	}
	if told := fmt.Sprint(last.number, err); told != f.told {
		f.told = told
		f.report(last.number, err)
	}
	return again
}

// warn logs why the file gives no number, once.
func (f *follower) warn(last entry, err error) {
	switch {
	case err.Error() == f.warned:
	case last.known:
		f.log.Warn("track_file cannot be read: its last number stays valid", "file", f.path, "err", err, "number", last.number)
	default:
		f.log.Warn("track_file cannot be read, and has no value yet. The instances that track it will not preempt; "+
			"those that track it with weight 0 will not become master at all", "file", f.path, "err", err)
	}
	f.warned = err.Error()
}

// make creates the file, unless this Files has done so before.
func (w *Files) make(f File) error {
	if f.Init == nil {
		return nil
	}
	if _, done := w.made.LoadOrStore(f.Path, true); done {
		return nil
	}
	flags := os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	if !f.Overwrite {
		flags = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	}
	file, err := os.OpenFile(f.Path, flags, 0o644) //nolint:gosec // so that other users' scripts can read it
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, *f.Init)
	return errors.Join(err, file.Close())
}

// number parses the number at the beginning of a text like C does: decimal, octal after 0, or hexadecimal after 0x.
// It is an error if there is none, or if it does not fit into 32 bits.
func number(text string) (int, error) {
	text = strings.TrimLeft(text, space)
	line, _, _ := strings.Cut(text, "\n")
	sign, base, digits := int64(1), 10, "0123456789"
	switch {
	case strings.HasPrefix(text, "-"):
		sign, text = -1, text[1:]
	case strings.HasPrefix(text, "+"):
		text = text[1:]
	}
	switch {
	case len(text) > 2 && strings.EqualFold(text[:2], "0x"):
		base, digits, text = 16, "0123456789abcdefABCDEF", text[2:]
	case strings.HasPrefix(text, "0"):
		base, digits = 8, "01234567"
	}
	text = text[:len(text)-len(strings.TrimLeft(text, digits))]
	if text == "" {
		return 0, fmt.Errorf("%.40q is not a number: write a number into the file (0 means healthy)", line)
	}
	n, err := strconv.ParseInt(text, base, 64)
	if n *= sign; err != nil || n < math.MinInt32 || n > math.MaxInt32 {
		return 0, fmt.Errorf("the number %s is out of range: it must fit into a signed 32-bit integer", strconv.Quote(text))
	}
	return int(n), nil
}
