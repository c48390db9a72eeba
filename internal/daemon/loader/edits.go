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
	"github.com/solovip/solovip/internal/core/diagnose"
	"github.com/solovip/solovip/internal/daemon/member"
	"github.com/solovip/solovip/internal/wait"
	"github.com/solovip/solovip/node/settings"
	"github.com/solovip/solovip/vrrp/vip"
)

const (
	lookEvery     = time.Second
	writtenWithin = 200 * time.Millisecond // an editor has finished by then
	recheckEvery  = 10 * time.Second       // an error may lie outside the files, as a missing user does
	restFactor    = 50                     // the watch rests this many times as long as it has worked
	longestRest   = 5 * time.Minute        // a look that has hung was no work
)

// editWatch notices that the files differ from the configuration in use. It looks only at their stamps until one changes.
type editWatch struct {
	found   atomic.Pointer[diagnose.Edit]
	stop    context.CancelFunc
	reloads *atomic.Int32 // of the Loader

	// Only run uses the fields below.
	load   func(fs.FS) (*config.Config, *config.Report)
	loaded digests
	mode   arbiter.Mode
	stamps member.Stamps
	readAt time.Time

	installed programWatch
	harm      func(*config.Config) string // see Previewer.harmOfEdit; nil: edits are only checked for errors
}

// Edit returns how the files differ from the configuration in use. It does not wait.
func (o *Outcome) Edit() diagnose.Edit {
	if o.edits == nil {
		return diagnose.Edit{}
	}
	return *o.edits.found.Load()
}

// watchEdits watches the files of the configuration that is used from now on.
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
	go w.run(ctx, r.read, r.Config.Cluster) // the daemon's end must not wait for a file that hangs
}

func (w *editWatch) run(ctx context.Context, read *member.Files, cluster *config.Cluster) {
	w.loaded = digestsOf(read, cluster)
	w.stamps = read.Stamps()
	var worked time.Duration
	for wait.Pause(ctx, min(max(lookEvery, restFactor*worked), longestRest)) {
		began := time.Now()
		due := w.isDue()
		worked = time.Since(began)
		// A reload of a large table takes seconds, and a second reading would slow it. If it is refused, the next look reads.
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

// startError returns why this node would take no part after a start with the configuration.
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

// digests has one for each file of a configuration, by its path.
type digests map[string][sha256.Size]byte

// digestsOf leaves out the nodes that solovip itself writes into the cluster block: they need no reload.
func digestsOf(read *member.Files, cluster *config.Cluster) digests {
	kept := ""
	if cluster != nil && cluster.Kept {
		kept, _ = filepath.Abs(cluster.Pos.File) // it was read by that path
	}
	all := digests{}
	for name, text := range read.Texts() {
		path := "/" + name
		if path == kept {
			text = cluster.WithNodes(text, nil, true) // it may write the mode with them
		}
		all[path] = sha256.Sum256(text)
	}
	return all
}

// firstDifference returns a file that is changed, or else one that is new or gone; empty: there is none.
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
