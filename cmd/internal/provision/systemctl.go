package provision

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/cmd/internal/tool"
)

// This file runs systemctl with timeouts, and makes sure that a timeout is never mistaken for the answer "no".

const (
	// queryTimeout is how long systemctl may take to answer a question.
	queryTimeout = 30 * time.Second
	// changeTimeout is how long systemctl may take for a change while systemd shows no job for it. A change can include a daemon-reload,
	// for which systemctl itself allows three minutes.
	changeTimeout = 3 * time.Minute
)

// The exit codes with which `systemctl is-active` says no.
const (
	exitInactive   = 3
	exitNoSuchUnit = 4
)

func hasSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// systemctl changes units, and waits until systemd has finished.
func systemctl(ctx context.Context, args ...string) error {
	return runSystemctl(ctx, systemctlChange(args...))
}

func runSystemctl(ctx context.Context, call tool.Call) error {
	out, err := call.CombinedOutput(ctx)
	if err == nil || errors.Is(err, tool.ErrTimeout) {
		return err
	}
	return fmt.Errorf("%s: %w: %s", strings.Join(call.Args, " "), err, strings.TrimSpace(out))
}

// systemctlChange returns the call for a verb with its options and units. Stopping solovip includes stopping a guarded
// database, which can take much longer than any fixed timeout. So the wait goes on for as long as systemd has a job for
// one of the units. systemd limits that job by the unit's own timeouts.
func systemctlChange(args ...string) tool.Call {
	units := slices.DeleteFunc(slices.Clone(args[1:]), func(arg string) bool { return strings.HasPrefix(arg, "-") })
	listJobs := systemctlQuery(append([]string{"list-jobs", "--no-legend"}, units...)...)
	return tool.Call{
		Args:    append([]string{"systemctl"}, args...),
		Timeout: changeTimeout,
		Remedy:  "systemd may still make this change, so check `systemctl status " + strings.Join(units, " ") + "` before you try again",
		Working: func(ctx context.Context) bool {
			jobs, err := listJobs.Output(ctx)
			return err == nil && strings.TrimSpace(jobs) != ""
		},
	}
}

// systemctlQuery returns the call for a question that changes nothing.
func systemctlQuery(args ...string) tool.Call {
	return tool.Call{
		Args: append([]string{"systemctl"}, args...),
		// By default systemctl gives up after 25 s with exit code 1, which for some questions also means "no". Raising its limit makes our
		// own timeout come first.
		Env:     []string{fmt.Sprintf("SYSTEMD_BUS_TIMEOUT=%g", 2*queryTimeout.Seconds())},
		Timeout: queryTimeout,
		Remedy:  "check that systemd responds to `systemctl is-system-running`, and run this again",
	}
}

// systemctlConfirms asks a yes-or-no question that systemctl answers with its exit code. A timeout is returned as an error, and never as
// "no".
func systemctlConfirms(ctx context.Context, args ...string) (bool, error) {
	err := runSystemctl(ctx, systemctlQuery(args...))
	if errors.Is(err, tool.ErrTimeout) {
		return false, err
	}
	return err == nil, nil
}

// unitIsActive reports whether a unit is running. It returns an error if this host has systemd, but systemd gives no clear answer.
func unitIsActive(ctx context.Context, unit string) (bool, error) {
	err := runSystemctl(ctx, systemctlQuery("--quiet", "is-active", unit))
	if err == nil {
		return true, nil
	}
	exit, exited := errors.AsType[*exec.ExitError](err)
	saidNo := exited && slices.Contains([]int{exitInactive, exitNoSuchUnit}, exit.ExitCode())
	nobodyToAsk := !hasSystemd() && !errors.Is(err, tool.ErrTimeout)
	if saidNo || nobodyToAsk {
		return false, nil
	}
	return false, fmt.Errorf("cannot tell whether %s is running: %w", unit, err)
}
