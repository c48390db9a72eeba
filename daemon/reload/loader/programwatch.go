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

	"github.com/solovip/solovip/daemon/peers/member"
)

// A package upgrade may install a release that rejects the current configuration, and the operator would only find out at the next restart.
// This file notices that earlier, so that the status can report it.

// askAgainEvery is how often a failed check is repeated, because its cause may lie outside the files.
const askAgainEvery = time.Minute

// programWatch notices when a different solovip program has been installed, and would reject the configuration at the next start.
type programWatch struct {
	program program
	refusal *atomic.Pointer[string] // points into the Outcome, so that the result survives a reload

	seen     member.Stamps // the metadata of the program and the files at the last call of look
	asked    member.Stamps // the same metadata when the program last checked the files
	failedAt time.Time     // zero if the last check has passed
}

// InstalledRefuses returns the first error that the installed program finds in the files. It returns "" if there is none, or if the
// installed program is the one that is running.
func (o *Outcome) InstalledRefuses() string {
	if finding := o.installedRefuses.Load(); finding != nil {
		return *finding
	}
	return ""
}

// look has the installed program check the files, if the program or the files have changed since the last check.
func (w *programWatch) look(ctx context.Context, files member.Stamps) {
	path := w.otherProgram()
	if path == "" || files.HasPipe() {
		w.asked = nil
		w.refusal.Store(nil)
		return
	}
	now := member.Stamps{path: {}}.Again()
	maps.Copy(now, files)
	steady := maps.Equal(now, w.seen) // otherwise a file may be half written, or a live upgrade may be about to begin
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
		return // a reload has started a new watch
	}
	w.failedAt = time.Time{}
	if err != nil {
		w.failedAt = time.Now()
	}
	refused, _ := errors.AsType[filesError](err)
	w.refusal.Store(&refused.finding)
}

// otherProgram returns the absolute path of the installed program. It returns "" if that is the running program, or if there is none.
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
