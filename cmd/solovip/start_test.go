package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/daemon"
	lvsdaemon "github.com/solovip/solovip/daemon/lvsd"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/reload/loader"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestCheckTellsWhetherItStarts: if `config check` finds no error in a file, the workers of a node start with it;
// if it finds one, they refuse, or say that they go on without the broken part. The files are the samples of the tests, those under the directory SOLOVIP_CONFIGS,
// and random ones. SOLOVIP_SEEDS is the number of random files, or a range of seeds like 40-60.
func TestCheckTellsWhetherItStarts(t *testing.T) {
	needs.Namespaces(t)
	dir := t.TempDir()
	key := filepath.Join(dir, "mesh.key")
	if code, _, errOut := solovip(t, "keygen", "-o", key); code != 0 {
		t.Fatal(errOut)
	}
	if err := os.WriteFile(filepath.Join(dir, "secret"), []byte("x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("../../config/testdata/*.conf")
	if err != nil || len(files) == 0 {
		t.Fatal("no samples", err)
	}
	if more := os.Getenv("SOLOVIP_CONFIGS"); more != "" {
		err := filepath.WalkDir(more, func(path string, e os.DirEntry, err error) error {
			if err == nil && !e.IsDir() && strings.Contains(filepath.Base(path), ".conf") {
				files = append(files, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	s := newScribe(t, dir)
	from, to := seeds(t, 40, 40)
	for seed := from; seed <= to; seed++ {
		file := filepath.Join(dir, fmt.Sprintf("seed-%d.conf", seed))
		if err := os.WriteFile(file, []byte(s.write(seed)), 0o600); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	var started atomic.Int64
	t.Cleanup(func() {
		if t.Logf("%d of %d start", started.Load(), len(files)); int(started.Load()) < len(files)/4 {
			t.Error("hardly any starts: this proves little")
		}
	})
	const sideBySide = 4 // a start mostly waits
	for first := range sideBySide {
		var mine []string
		for i := first; i < len(files); i += sideBySide {
			mine = append(mine, files[i])
		}
		t.Run(strconv.Itoa(first), func(t *testing.T) {
			t.Parallel()
			for len(mine) > 0 {
				mine = mine[min(len(mine), start(t, mine, &started)+1):]
			}
		})
	}
}

// start runs a process in a new network namespace that starts the files one after the other. It returns how many
// are done.
func start(t *testing.T, files []string, started *atomic.Int64) (done int) {
	t.Helper()
	cmd := child(t, "starter", files...)
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for ; lines.Scan(); done++ {
		did, quoted, _ := strings.Cut(lines.Text(), " ")
		if did == "true" {
			started.Add(1)
		}
		if differs, err := strconv.Unquote(quoted); differs != "" || err != nil {
			t.Errorf("%s: %s %v\n%s", filepath.Base(files[done]), differs, err, shown(files[done]))
		}
	}
	if err := cmd.Wait(); err != nil && done < len(files) {
		t.Errorf("%s: %v: %s\n%s", filepath.Base(files[done]), err, errOut.String(), shown(files[done]))
	}
	return done
}

// shown returns a file that is deleted after the test.
func shown(file string) string {
	if !strings.HasPrefix(filepath.Base(file), "seed-") {
		return ""
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// startEach is the process that start runs. The whole process is in the new namespace, so all its goroutines are.
// For each file it prints a line with the difference between `config check` and the start.
func startEach(files []string) {
	for _, args := range []string{
		"link set lo up", "link add eth0 type veth peer name eth1", "link set eth0 up", "link set eth1 up",
		"address add 192.0.2.1/24 dev eth0", "address add fd00::1/64 dev eth0 nodad", "address add 10.5.1.8/24 dev eth1",
	} {
		if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
			fmt.Fprintln(os.Stderr, args, err, string(out))
			os.Exit(exitFailed)
		}
	}
	for _, file := range files {
		started, differs := disagree(file)
		fmt.Printf("%t %q\n", started, differs)
	}
}

// disagree returns whether a node starts with a file, and how `config check` and the start disagree about that;
// empty: they agree.
func disagree(file string) (started bool, how string) {
	dir, err := os.MkdirTemp("", "solovip-start-")
	if err != nil {
		return false, err.Error()
	}
	defer os.RemoveAll(dir)
	var found bytes.Buffer
	code := run(context.Background(), []string{"solovip", "config", "check", file}, &found, io.Discard)
	var log await.Log
	err = starts(file, dir, &log)
	switch {
	case code == exitUsage && err == nil && !strings.Contains(log.String(), loader.Partly):
		return true, "it starts, though config check finds errors:\n" + found.String()
	case code == exitUsage && err != nil && !errors.Is(err, member.ErrConfig):
		return false, fmt.Sprintf("config check finds errors, and the node ends for another reason, so not with code 2: %v\n%s", err, found.String())
	case code == 0 && err != nil:
		return false, fmt.Sprintf("config check finds no error, and yet: %v\n%s", err, log.String())
	}
	return err == nil, ""
}

var errLong = errors.New("it takes too long")

// starts runs both workers of a node until they serve, and stops them.
func starts(file, dir string, log *await.Log) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ready := make(chan struct{}, 16)
	vrrp, lvs := make(chan error, 1), make(chan error, 1)
	go func() {
		vrrp <- daemon.Run(ctx, daemon.Options{
			File: file, RunDir: filepath.Join(dir, "run"), StateDir: filepath.Join(dir, "state"), Logger: log.Logger(), Beat: func() {},
			Notify: func(state string) {
				if state == "READY=1" {
					ready <- struct{}{}
				}
			},
		})
	}()
	late := time.After(await.Patience)
	select {
	case err := <-vrrp:
		if err == nil {
			err = errors.New("it ended")
		}
		return err
	case <-late:
		return errLong
	case <-ready:
	}
	go func() {
		lvs <- lvsdaemon.Run(ctx, lvsdaemon.Options{
			File: file, RunDir: filepath.Join(dir, "run"), StateDir: filepath.Join(dir, "state"), Logger: log.Logger(), Beat: func() {},
		})
	}()
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for served := false; !served; {
		select {
		case err := <-lvs:
			if !errors.Is(err, lvsdaemon.ErrRest) {
				return fmt.Errorf("balancing: %w", err)
			}
			served = true
			lvs <- nil
		case err := <-vrrp:
			return fmt.Errorf("it ended: %w", err)
		case <-late:
			return errLong
		case <-look.C:
			if c, err := control.DialLVS(filepath.Join(dir, "run")); err == nil {
				_, err = c.LVS(ctx)
				served = err == nil
			}
		}
	}
	stop()
	for _, end := range []chan error{vrrp, lvs} {
		select {
		case err := <-end:
			if err != nil {
				return fmt.Errorf("the stop: %w", err)
			}
		case <-late:
			return errLong
		}
	}
	return nil
}
