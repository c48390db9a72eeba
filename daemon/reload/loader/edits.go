package loader

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/vrrp/vip"
)

// This file watches the configuration files for edits that have not been loaded, so that the status can report them. It also finds out
// whether the node could start with the edited files, because a restart would load them without a preview.

const (
	// lookEvery is the shortest pause between two checks for edits.
	lookEvery = time.Second
	// writtenWithin is how long the watch waits before it reads a changed file, so that the editor can finish writing it.
	writtenWithin = 200 * time.Millisecond
	// recheckEvery is how often files with an error are read again although they have not changed. The error may have a cause outside
	// the files, such as a missing user.
	recheckEvery = 10 * time.Second
	// restFactor limits the CPU time of the watch: after each check, it pauses this many times as long as the check took.
	restFactor = 50
	// longestRest limits that pause, so that a single check that hung on a disk does not suspend the watch for hours.
	longestRest = 5 * time.Minute
)

// editWatch notices when the files on disk differ from the running configuration. It polls their metadata, such as size and ctime (see
// member.Stamps), and reads the files only when that has changed.
type editWatch struct {
	found   atomic.Pointer[diagnose.Edit]
	stop    context.CancelFunc
	reloads *atomic.Int32 // points to Loader.reloads

	// Only run uses the fields below.
	load   func(fs.FS) (*config.Config, *config.Report)
	loaded digests
	mode   arbiter.Mode
	stamps member.Stamps
	readAt time.Time

	installed programWatch
	harm      func(*config.Config) string // says what harm a valid edit would do (Previewer.harmOfEdit); may be nil
}

// Edit returns how the files differ from the running configuration. It does not block.
func (o *Outcome) Edit() diagnose.Edit {
	if o.edits == nil {
		return diagnose.Edit{}
	}
	return *o.edits.found.Load()
}

// watchEdits starts to watch the files of a configuration that has just been put into use, and ends the previous watch.
func (l *Loader) watchEdits(r Configuration) {
	if l.edits != nil {
		l.edits.stop()
	}
	ctx, stop := context.WithCancel(l.bg.Ctx)
	w := &editWatch{stop: stop, reloads: &l.reloads, load: l.load, mode: settings.Mode(r.Config)}
	w.harm = func(cfg *config.Config) string {
		if p := l.previewer.Load(); p != nil {
			return p.harmOfEdit(ctx, cfg)
		}
		return ""
	}
	w.found.Store(&diagnose.Edit{})
	w.installed = programWatch{program: l.installed(), refusal: &l.installedRefuses}
	l.edits = w
	go w.run(ctx, r.read, r.Config.Cluster) // not in l.bg, because the daemon's exit must not wait for a file that hangs
}

func (w *editWatch) run(ctx context.Context, read *member.Files, cluster *config.Cluster) {
	w.loaded = digestsOf(read, cluster)
	w.stamps = read.Stamps()
	var worked time.Duration
	for wait.Pause(ctx, min(max(lookEvery, restFactor*worked), longestRest)) {
		began := time.Now()
		due := w.isDue()
		worked = time.Since(began)
		// A reload of a large configuration takes seconds, and reading it here at the same time would slow that down. If the reload is
		// refused, the next round reads the files.
		if due && wait.Pause(ctx, writtenWithin) && w.reloads.Load() == 0 {
			w.read()
			worked += time.Since(w.readAt)
		}
		w.installed.look(ctx, w.stamps)
	}
}

// isDue reports whether the files have to be read again.
func (w *editWatch) isDue() bool {
	now := w.stamps.Again()
	found := w.found.Load()
	recheck := (found.Error != "" || found.Harm != "") && time.Since(w.readAt) >= recheckEvery
	return !now.HasPipe() && (recheck || !maps.Equal(now, w.stamps))
}

func (w *editWatch) read() {
	w.readAt = time.Now()
	files := member.NewFiles()
	cfg, _ := w.load(files)
	w.stamps = files.Stamps()
	edit := diagnose.Edit{File: w.loaded.firstDifference(digestsOf(files, cfg.Cluster))}
	if edit.File != "" {
		edit.Error = cfg.Flaw
		if err := w.startError(cfg); err != nil {
			edit.Error = err.Error()
			edit.Fatal = true
		}
		if edit.Error == "" && w.harm != nil {
			edit.Harm = w.harm(cfg)
		}
	}
	w.found.Store(&edit)
}

// startError returns why this node could not join its cluster if it were started with the configuration, or nil if it could.
func (w *editWatch) startError(cfg *config.Config) error {
	if err := cfg.Start(); err != nil {
		return err
	}
	if cfg.Cluster == nil && w.mode.Permits() {
		return errors.New("the configuration has no cluster block")
	}
	if cfg.Cluster != nil {
		if _, err := member.RecordsID(cfg.Cluster); err != nil {
			return err
		}
	}
	host, err := vip.LocalAddresses()
	if err != nil {
		return err
	}
	next, err := settings.New(cfg, host)
	if err != nil {
		return err
	}
	return next.Err()
}

// digests holds the digest of each file of a configuration, by its path.
type digests map[string][sha256.Size]byte

// digestsOf returns the digests of the files that were read. If solovip maintains the cluster block, it rewrites the block's node lines
// whenever the members change. Such a change needs no reload, so those lines are left out of the digest.
func digestsOf(read *member.Files, cluster *config.Cluster) digests {
	kept := ""
	if cluster != nil && cluster.Kept {
		kept, _ = filepath.Abs(cluster.Pos.File) // cannot fail, because the file has just been read by this path
	}
	all := digests{}
	for name, text := range read.Texts() {
		path := "/" + name
		if path == kept {
			text = cluster.WithNodes(text, nil, true) // solovip may also write the mode, so that is ignored too
		}
		all[path] = sha256.Sum256(text)
	}
	return all
}

// firstDifference returns the path of a file that has changed, or else of one that is new or gone. It returns "" if there is none.
func (d digests) firstDifference(other digests) string {
	newOrGone := ""
	for _, path := range slices.Concat(slices.Sorted(maps.Keys(d)), slices.Sorted(maps.Keys(other))) {
		before, was := d[path]
		after, is := other[path]
		switch {
		case !was || !is:
			newOrGone = cmp.Or(newOrGone, path)
		case before != after:
			return path
		}
	}
	return newOrGone
}
