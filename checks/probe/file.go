package probe

import (
	"context"
	"fmt"
	"log/slog"
	"math"

	"github.com/solovip/solovip/checks/numberfile"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// fileWatcher implements FILE_CHECK: the number in a file changes the weight.
type fileWatcher struct {
	check virtual.FileCheck
	files *numberfile.Files
	log   *slog.Logger
}

func newFile(check virtual.FileCheck, o Options) fileWatcher {
	files := o.Files
	if files == nil {
		files = new(numberfile.Files)
	}
	return fileWatcher{check, files, logger(o)}
}

// Watch reports the initial outcome, and then each change.
func (w fileWatcher) Watch(ctx context.Context, report func(Outcome)) {
	var told *Outcome
	f := w.check.File
	w.files.Watch(ctx, numberfile.File{Path: f.Path, Init: f.Init, Overwrite: f.Overwrite}, w.log, func(number int, err error) {
		is := fileOutcome(w.check, int64(number))
		if err != nil {
			is = failed(unmadeError{fmt.Errorf("cannot get a number from the file %s: %w", f.Path, err)})
		}
		if told == nil || *told != is {
			told = &is
			report(is)
		}
	})
}

// fileOutcome returns the outcome for a number. With a weight of 0 the server is up only if the number is 0.
func fileOutcome(check virtual.FileCheck, number int64) Outcome {
	move := number * int64(check.Weight) // both have 32 bits
	if check.Reverse {
		move = -move
	}
	switch {
	case check.Weight == 0 && (number == 0) == check.Reverse, move <= math.MinInt32:
		return Outcome{Why: fmt.Sprintf("file %s contains %d, which fails the check at weight %d", check.File.Path, number, check.Weight)}
	case check.Weight == 0:
		return Outcome{OK: true}
	}
	return Outcome{OK: true, Adjust: lvs.Adjust{Kind: lvs.Add, Value: int(min(move, math.MaxInt32))}}
}
