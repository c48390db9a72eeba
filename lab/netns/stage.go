package netns

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/lab/scenario"
	"github.com/solovip/solovip/lab/verify"
)

// Stage is the main program of a stage. It reads a Job from in, plays it, and writes marks and the result to out. When
// in ends, Stage cleans up and returns.
//
// Process 1 of the namespace starts a child that does this work. Process 1 itself only collects dead orphans, as an
// init has to. Otherwise a daemon that waits for the end of a killed child would wait forever.
func Stage(in io.Reader, out io.Writer) error {
	if os.Getpid() == 1 {
		return beInit()
	}
	// The lab measures milliseconds, so it takes precedence over other programs if it may.
	_ = unix.Setpriority(unix.PRIO_PGRP, 0, -10)
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	lines := bufio.NewReader(in)
	line, err := lines.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("cannot read the scenario in the lab's helper process: %w", err)
	}
	var job Job
	if err := json.Unmarshal(line, &job); err != nil {
		return fmt.Errorf("cannot read the scenario in the lab's helper process: %w", err)
	}
	var kept atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, lines) // until the runner has ended or wants the stage to end
		if kept.Load() {
			return
		}
		cancel(errors.New("interrupted"))
		// If the player hangs, nothing may be left on the host.
		time.AfterFunc(leaving/2, func() { os.Exit(1) })
	}()

	r := &reporter{enc: json.NewEncoder(out)}
	result, err := play(ctx, job, func(m verify.Mark) { r.send(message{Mark: &m}) })
	switch {
	case context.Cause(ctx) != nil:
		if !job.Keep {
			_ = os.RemoveAll(job.Dir) // the runner does the same, but may have ended
		}
	case err != nil:
		_, refused := errors.AsType[refusedError](err)
		r.send(message{Error: err.Error(), Refused: refused})
	default:
		kept.Store(job.Keep)
		r.send(message{Result: &result})
	}
	for kept.Load() {
		_ = unix.Pause() // until somebody kills this process
	}
	return nil
}

// reporter writes messages from several goroutines, one per line.
type reporter struct {
	mu  sync.Mutex
	enc *json.Encoder
}

func (r *reporter) send(m message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.enc.Encode(m) // if the runner has ended, our input ends, too
}

// beInit starts this program again, and collects dead children until that child ends. Then process 1 ends, and the
// kernel kills all others.
func beInit() error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find the binary of the lab's helper process: %w", err)
	}
	player, err := syscall.ForkExec(self, os.Args, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
	})
	if err != nil {
		return fmt.Errorf("cannot start the process that runs the scenario: %w", err)
	}
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return fmt.Errorf("cannot wait for the process that runs the scenario: %w", err)
		case pid == player && status.ExitStatus() != 0:
			return fmt.Errorf("the process that runs the scenario failed with wait status %d", status)
		case pid == player:
			return nil
		}
	}
}

// play prepares the stage, plays the job and returns what was observed.
func play(ctx context.Context, job Job, progress func(verify.Mark)) (result Result, err error) {
	if err := privateMounts(job); err != nil {
		return Result{}, markRefusal(err)
	}
	if !job.Keep {
		defer func() { _ = unix.Unmount(job.Dir, unix.MNT_DETACH) }() // without a mount it is removed as a directory
	}
	var nodes []string
	for _, h := range job.Scenario.Named(scenario.Node) {
		nodes = append(nodes, h.Name)
	}
	service := verify.UDP
	if job.Scenario.Web {
		service = verify.HTTP
	}
	var vips []string
	for _, c := range job.Scenario.Claims {
		vips = append(vips, c.Name)
	}
	p := &player{job: job, seen: newObserver(nodes, vips, service, progress), random: rand.New(rand.NewPCG(job.Seed, 0))}
	defer func() {
		if result.Kept == nil {
			p.close()
		}
	}()
	if err := p.setUp(); err != nil {
		return Result{}, markRefusal(err)
	}
	watched, err := p.watch(ctx)
	if err != nil {
		return Result{}, markRefusal(err)
	}
	// If the oracle fails, the scenario ends with an error, too, but the oracle's error says more.
	err = p.playSteps(watched)
	p.loads.Wait()
	history, failed := p.stopWatching()
	if err := cmp.Or(failed, err); err != nil {
		return Result{}, err
	}
	if history.Ledger, err = p.ledgers(); err != nil {
		return Result{}, err
	}
	if history.Told, err = p.told(); err != nil {
		return Result{}, err
	}
	result = Result{History: history, Said: p.seen.hearsay(), Logs: p.logs()}
	if !job.Keep {
		return result, nil
	}
	result.Dir, result.Kept = job.Dir, &Kept{Player: os.Getpid(), Hosts: map[string]int{}}
	for name, h := range p.net.hosts {
		result.Kept.Hosts[name] = h.ns
	}
	return result, writeJSON(filepath.Join(job.Dir, "history.json"), result.History)
}

// cgroups is the path of the control groups.
const cgroups = "/sys/fs/cgroup"

// privateMounts keeps the run's mounts private and gives it its own /proc. It also keeps the run's files in memory,
// where nothing survives and no slow disk interferes.
func privateMounts(job Job) error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("cannot isolate the lab's mounts from the host: %w", err)
	}
	// A container may forbid a new /proc. The old one, with the process IDs from outside, works, too.
	_ = unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
	// Otherwise a guard would create a control group that stays after the stage has ended.
	if _, err := os.Stat(cgroups); err == nil {
		if err := unix.Mount("tmpfs", cgroups, "tmpfs", unix.MS_RDONLY, ""); err != nil {
			return fmt.Errorf("cannot hide the host's cgroups from the lab: %w", err)
		}
	}
	if job.Keep || job.Scenario.Reclaims() {
		return nil
	}
	if err := unix.Mount("tmpfs", job.Dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=0755,size=256m"); err != nil {
		return fmt.Errorf("cannot mount an in-memory file system on %s: %w", job.Dir, err)
	}
	return nil
}

func writeJSON(path string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("cannot encode %s: %w", path, err)
	}
	return os.WriteFile(path, append(data, '\n'), 0o644)
}
