package lvsd

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/async/latest"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/lvs"
	"github.com/solovip/solovip/lvs/settings"
)

// scriptedServers has two real servers. Each check exits with the number in a file.
const scriptedServers = `
virtual_server 192.0.2.1 80 {
	delay_loop %[2]d
	warmup %[3]d
	real_server 192.0.2.2 80 {
		MISC_CHECK {
			misc_path "/bin/sh %[1]s/first"
		}
	}
	real_server 192.0.2.3 80 {
		MISC_CHECK {
			misc_path "/bin/sh %[1]s/second"
			misc_dynamic
		}
	}
}
`

// worker is a daemon with real checks, whose loop the test turns. Nothing is done to the kernel's table.
type worker struct {
	*daemon

	t   *testing.T
	die func()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startWorker(t *testing.T, dir string) worker {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	d := &daemon{
		opt: Options{File: filepath.Join(dir, "conf"), RunDir: dir, StateDir: dir, Beat: func() {}}, log: log, often: log,
		known: map[lvs.CheckID]lvs.Result{}, saved: make(chan struct{}, 1),
	}
	ctx, cancel := context.WithCancel(t.Context())
	d.work, d.workCtx = errgroup.WithContext(ctx)
	var err error
	d.plan, err = d.read(ctx)
	must(t, err)
	must(t, d.open())
	d.work.Go(func() error { return d.checks.Run(d.workCtx) })
	d.begin()
	return worker{d, t, func() {
		for d.saving {
			<-d.saved
			d.saving = false
			d.save()
		}
		cancel()
		must(t, d.work.Wait())
		d.fifos.Close()
		d.mails.Close(0)
	}}
}

func (w worker) state() string {
	reals := w.balancer.Snapshot(boottime.Now(), nil).Servers[0].Reals
	return fmt.Sprintf("up %t, weight %d", reals[0].Up, reals[1].Target)
}

func (w worker) checksUntil(want string) {
	w.t.Helper()
	for limit := time.After(time.Minute); w.state() != want; {
		select {
		case results := <-w.checks.Results():
			w.results(results)
		case <-limit:
			w.t.Fatalf("%s, want %s", w.state(), want)
		}
	}
}

// TestVerdictsOutlastChecksAndWorkers changes the timing by a reload, and again for a new worker, before any new result is used.
// The warm-up is far longer than the test waits, so the last checks have to run without one.
func TestVerdictsOutlastChecksAndWorkers(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(control.LVSDir(dir), 0o700))
	write := func(name, format string, args ...any) {
		must(t, os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, format, args...), 0o600))
	}
	const found, long = "up false, weight 7", 4000
	write("first", "exit 1")
	write("second", "exit 9")
	write("conf", scriptedServers, dir, 1, 0)
	w := startWorker(t, dir)
	w.checksUntil(found)

	write("conf", scriptedServers, dir, long, long)
	plan, err := w.read(t.Context())
	w.reload(latest.Result[settings.Settings]{Value: plan, Err: err})
	if got := w.state(); got != found || err != nil {
		t.Errorf("after the reload: %s, %v", got, err)
	}
	w.die()

	write("first", "exit 0")
	write("second", "exit 5")
	write("conf", scriptedServers, dir, long+1, long)
	w = startWorker(t, dir)
	defer w.die()
	if got := w.state(); got != found {
		t.Errorf("the next worker begins with: %s", got)
	}
	w.checksUntil("up true, weight 3")
}
