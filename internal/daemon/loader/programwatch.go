package loader

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/internal/daemon/member"
)

// askAgainEvery is how often a check that has failed is repeated. Its cause may lie outside the files.
const askAgainEvery = time.Minute

// programWatch notices that another program is installed, which would refuse the files at the next start.
type programWatch struct {
	program program
	refusal *atomic.Pointer[string] // of the Outcome, so that it outlasts a reload

	seen     member.Stamps // of the program and the files, at the last look
	asked    member.Stamps // the same at the last check
	failedAt time.Time     // zero: the last check has passed
}

// InstalledRefuses returns the first error that the installed program finds in the files; empty: none, or it is the one that runs.
func (o *Outcome) InstalledRefuses() string {
	if finding := o.installedRefuses.Load(); finding != nil {
		return *finding
	}
	return ""
}

// look has the installed program check the files if it or they have changed.
func (w *programWatch) look(ctx context.Context, files member.Stamps) {
	path := w.otherProgram()
	if path == "" || files.HasPipe() {
		w.asked = nil
		w.refusal.Store(nil)
		return
	}
	now := member.Stamps{path: {}}.Again()
	maps.Copy(now, files)
	steady := maps.Equal(now, w.seen) // else it may be half written, or a live upgrade is about to begin
	w.seen = now
	retry := !w.failedAt.IsZero() && time.Since(w.failedAt) >= askAgainEvery
	due := retry || !maps.Equal(now, w.asked)
	if steady && due {
		w.asked = now
		w.check(ctx)
	}
}

func (w *programWatch) check(ctx context.Context) {
	err := w.program.try(ctx)
	if ctx.Err() != nil {
		return // a reload has begun another watch
	}
	w.failedAt = time.Time{}
	if err != nil {
		w.failedAt = time.Now()
	}
	refused, _ := errors.AsType[filesError](err)
	w.refusal.Store(&refused.finding)
}

// otherProgram returns the absolute path of the installed program; empty: it is the one that runs, or there is none.
func (w *programWatch) otherProgram() string {
	path, err := exec.LookPath(w.program.name)
	if err != nil {
		return ""
	}
	installed, err := os.Stat(path)
	if err != nil {
		return ""
	}
	running, err := os.Stat(runningProgram)
	if err != nil || os.SameFile(installed, running) {
		return ""
	}
	path, _ = filepath.Abs(path) // empty after an error
	return path
}
