package loader

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/internal/text/quote"
)

// This file runs the installed solovip program to find out whether that program would accept the configuration. After a package upgrade, it
// may be a different release than the one that is running.

// runningProgram is the executable of this process, even after a different one has been installed.
const runningProgram = "/proc/self/exe"

// The exit codes of keepalived --config-test that warnings alone can cause.
const (
	exitMistakes = 5
	exitInsecure = 6
)

// findingLine matches the first line of a finding, as all releases print it. Its group is the severity.
var findingLine = regexp.MustCompile(`^(?:\S.*?: )??(error|warning): `)

// program is the installed solovip program, which a live upgrade or a restart would run. It may be of any release.
type program struct {
	name string // the name by which this process was started
	opt  member.Options
}

// filesError says that the installed program finds an error in the configuration.
type filesError struct{ path, finding string }

func (e filesError) Error() string {
	return fmt.Sprintf("%s rejects the configuration (%s): correct the configuration, or install a release that accepts it",
		e.path, e.finding)
}

// try has the installed program check the configuration. That also shows whether the program runs at all, because a full disk may have
// damaged it.
func (p program) try(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, member.ReloadLimit)
	defer cancel()
	path, err := script.Find(ctx, p.name)
	if err != nil {
		return err
	}
	found, err := p.errorsBy(ctx, path)
	if ctx.Err() != nil {
		return fmt.Errorf("%s timed out checking the configuration after %s: try `solovip config check`",
			path, quote.Duration(member.ReloadLimit))
	}
	if err != nil {
		return fmt.Errorf("%s cannot be run: %w: reinstall solovip", path, err)
	}
	// When solovip runs under the name keepalived, the check also covers blocks that this daemon does not read. So an error counts only if
	// the running program does not report it too.
	mayBeUnused := len(found) > 0 && p.opt.Keepalived != nil
	if mayBeUnused {
		known, _ := p.errorsBy(ctx, runningProgram) // without an answer all errors count
		found = slices.DeleteFunc(found, func(finding string) bool { return slices.Contains(known, finding) })
	}
	if len(found) > 0 {
		return filesError{path, found[0]}
	}
	return nil
}

// errorsBy returns the errors that the program at path finds in the files.
func (p program) errorsBy(ctx context.Context, path string) ([]string, error) {
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, path, p.checkArguments()...)
	cmd.Args[0] = p.name
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.WaitDelay = time.Second
	if err := own.Start(cmd); err != nil {
		return nil, err
	}
	err := cmd.Wait()
	exit, failed := errors.AsType[*exec.ExitError](err)
	if !failed {
		return nil, err
	}
	found := errorsIn(output.String())
	hasChecked := len(found) > 0 || exit.ExitCode() == exitMistakes || exit.ExitCode() == exitInsecure
	if hasChecked {
		return found, nil
	}
	return nil, err
}

// checkArguments returns the arguments with which any release reads the files as this daemon does.
func (p program) checkArguments() []string {
	args := []string{"--config-test", "--use-file=" + p.opt.File}
	if p.opt.ConfigID != "" {
		args = append(args, "--config-id="+p.opt.ConfigID)
	}
	how := p.opt.Keepalived
	if how == nil {
		return append([]string{"node"}, args...)
	}
	if how.Namespace != "" {
		args = append(args, "--namespace="+how.Namespace)
	}
	if how.AllFiles {
		args = append(args, "--all-config")
	}
	if how.NoVRRP {
		args = append(args, "--check")
	}
	return args
}

// errorsIn returns the first line of each error. The lines after it quote the file, which may have a password.
func errorsIn(output string) (found []string) {
	for line := range strings.SplitSeq(output, "\n") {
		match := findingLine.FindStringSubmatch(line)
		if match != nil && match[1] == config.Error.String() {
			found = append(found, line)
		}
	}
	return found
}
