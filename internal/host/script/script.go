package script

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/text/quote"
)

// Script is a program to run, without input.
type Script struct {
	Args []string // Args[0] is the program
	User string   // "user[ group]" or "user:group"; empty: this process's user
	Env  []string // variables in addition to this process's own, as NAME=VALUE
	// Bound has the kernel kill the script if this process dies during Run. The script's own children are not affected.
	Bound bool
	// Output gets the standard output and the standard error. If it is nil, they are discarded.
	Output io.Writer
}

// grace is how long a script may take to end after SIGTERM.
const grace = time.Second

// Run runs the script and waits for its end. After limit its whole process group gets SIGTERM, and SIGKILL a second
// later. If ctx is canceled, SIGKILL is sent at once. If the script cannot be killed, because it hangs in the
// kernel, Run waits another second and returns. A nil error means exit status 0. For another exit status the error
// wraps an *exec.ExitError.
func (s Script) Run(ctx context.Context, limit time.Duration) error {
	ctx, cancel := wait.Limit{Name: "the script's timeout", Time: limit}.Within(ctx)
	defer cancel()
	cmd, err := s.command(ctx)
	if err != nil {
		return err
	}
	if s.Bound {
		runtime.LockOSThread() // as in Serve
		defer runtime.UnlockOSThread()
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
	cmd.Cancel = func() error {
		tooOld := errors.Is(ctx.Err(), context.DeadlineExceeded) || errors.Is(context.Cause(ctx), errOutlived)
		if tooOld {
			return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM)
		}
		return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	}
	if err = start(ctx, cmd); err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%s: timeout: killed after %s", s.Args[0], quote.Duration(limit))
	}
	return err
}

// Serve runs a script that should run as long as this process, and returns when the script ends. When ctx ends, its whole
// process group gets SIGTERM, and SIGKILL a second later. If this process dies, the kernel sends SIGTERM to the script.
func (s Script) Serve(ctx context.Context) error {
	runtime.LockOSThread() // the kernel sends that signal when the thread that started the script ends
	defer runtime.UnlockOSThread()
	cmd, err := s.command(ctx)
	if err != nil {
		return err
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGTERM
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	return start(ctx, cmd)
}

// command creates the command of a script.
func (s Script) command(ctx context.Context) (*exec.Cmd, error) {
	if len(s.Args) == 0 {
		return nil, errors.New("cannot run the script, because its command line is empty")
	}
	program, err := Find(ctx, s.Args[0])
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program, s.Args[1:]...)
	cmd.Args[0] = s.Args[0]
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = grace // from Cancel until SIGKILL
	cmd.Env = append(os.Environ(), s.Env...)
	cmd.Stdout, cmd.Stderr = s.Output, s.Output
	if s.User != "" {
		cmd.SysProcAttr.Credential, err = Credential(s.User)
	}
	return cmd, err
}

// commandNotFound is the exit status of a shell that cannot find a command.
const commandNotFound = 127

// start starts a command and waits for its end.
func start(ctx context.Context, cmd *exec.Cmd) error {
	err := own.Start(cmd)
	if err == nil {
		if err = await(ctx, cmd); ctx.Err() != nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // child processes of the script; usually there are none
		}
	}
	if errors.Is(err, exec.ErrWaitDelay) && ctx.Err() == nil {
		return nil // the script has succeeded, and has left a child that keeps the output open
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == commandNotFound {
		return fmt.Errorf("%s: %w (in a shell: command not found)", cmd.Args[0], err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", cmd.Args[0], err)
	}
	return nil
}

// await waits for the end of a command, but only for a limited time after ctx has ended.
func await(ctx context.Context, cmd *exec.Cmd) error {
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	late := time.NewTimer(3 * grace)
	defer late.Stop()
	select {
	case err := <-ended:
		return err
	case <-late.C:
		return errors.New("the script's process cannot be killed")
	}
}

// Credential converts "user", "user group" or "user:group" to numbers, including all groups of the user, as at a
// login. It returns nil if this process has the same user and group already.
func Credential(spec string) (*syscall.Credential, error) {
	name, group, _ := strings.Cut(strings.ReplaceAll(spec, " ", ":"), ":")
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("cannot look up the script user %q: %w", name, err)
	}
	gid := u.Gid
	if group = strings.TrimLeft(group, ":"); group != "" {
		g, err := user.LookupGroup(group)
		if err != nil {
			return nil, fmt.Errorf("cannot look up the script group %q: %w", group, err)
		}
		gid = g.Gid
	}
	if u.Uid == strconv.Itoa(os.Geteuid()) && gid == strconv.Itoa(os.Getegid()) {
		return nil, nil //nolint:nilnil // nothing to change, and an ordinary user may not change it
	}
	uidN, err1 := strconv.ParseUint(u.Uid, 10, 32)
	gidN, err2 := strconv.ParseUint(gid, 10, 32)
	all, err3 := u.GroupIds()
	made := &syscall.Credential{Uid: uint32(uidN), Gid: uint32(gidN)}
	for _, id := range all {
		n, err := strconv.ParseUint(id, 10, 32)
		made.Groups, err3 = append(made.Groups, uint32(n)), errors.Join(err3, err)
	}
	return made, errors.Join(err1, err2, err3)
}
