package lvsd

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/lvs"
)

const overwriting = `
track_file out {
	file %s
	init_file 0 overwrite
}
virtual_server 192.0.2.1 80 {
	real_server 192.0.2.2 80 {
		FILE_CHECK {
			track_file out
		}
	}
}
`

// TestOverwriteOnlyAtTheStart: an operator has taken a server out by its file. The start of the service overwrites that file, a
// worker that follows a crash or a take-over does not.
func TestOverwriteOnlyAtTheStart(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	conf, out := filepath.Join(dir, "solovip.conf"), filepath.Join(dir, "out")
	must(os.WriteFile(conf, fmt.Appendf(nil, overwriting, out), 0o600))
	must(os.MkdirAll(control.LVSDir(dir), 0o700))
	for run, want := range []string{"0", "-5"} {
		must(os.WriteFile(out, []byte("-5\n"), 0o600))
		log := slog.New(slog.DiscardHandler)
		d := &daemon{
			opt: Options{File: conf, RunDir: dir, StateDir: dir, Beat: func() {}}, log: log, often: log,
			known: map[lvs.CheckID]lvs.Result{}, saved: make(chan struct{}, 1),
		}
		ctx, cancel := context.WithCancel(t.Context())
		d.work, d.workCtx = errgroup.WithContext(ctx)
		var err error
		d.plan, err = d.read(ctx)
		must(err)
		must(d.open())
		d.work.Go(func() error { return d.checks.Run(d.workCtx) }) // nothing is done to the kernel's table
		d.begin()
		must(writeResults(dir, <-d.checks.Results()))
		cancel()
		must(d.work.Wait())
		d.fifos.Close()
		d.mails.Close(0)
		if text, _ := os.ReadFile(out); strings.TrimSpace(string(text)) != want {
			t.Errorf("run %d: the file has %q, want %s", run, text, want)
		}
	}
}
