package guard

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/host/script"
)

// child is a command that we started, as the leader of its own session.
type child struct {
	pid  int
	done chan struct{} // closed when it has exited and err is set
	err  error         // nil: exit status 0
}

// startProcess starts a program. follow receives the read end of the pipe for its output; see outputPipe for named.
func startProcess(cmd *exec.Cmd, named string, follow func(*os.File)) (*child, error) {
	r, w, err := outputPipe(named)
	if err != nil {
		return nil, err
	}
	// Do not let exec.Cmd create the pipe: Wait would then wait until it is closed, which is
	// when a service in the background exits.
	cmd.Stdout, cmd.Stderr, cmd.Dir = w, w, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = own.Start(cmd)
	_ = w.Close()
	if err != nil {
		_ = r.Close()
		return nil, err
	}
	follow(r)
	c := &child{pid: cmd.Process.Pid, done: make(chan struct{})}
	go func() { // ends with the process
		c.err = cmd.Wait()
		close(c.done)
	}()
	return c, nil
}

// outputPipe returns a pipe for the output of a program. With a path it is a named one, which the next daemon can open: see [Linger].
func outputPipe(path string) (r, w *os.File, err error) {
	if path == "" {
		return os.Pipe()
	}
	_ = os.Remove(path) // that of an earlier start
	if err := unix.Mkfifo(path, 0o600); err != nil {
		return os.Pipe() // the service has to start, even if the run directory is full
	}
	if r, err = openOutput(path); err != nil {
		return nil, nil, err
	}
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_CLOEXEC, 0) // blocking, as programs expect it
	if err != nil {
		return nil, nil, errors.Join(err, r.Close())
	}
	return r, os.NewFile(uintptr(fd), path), nil
}

// lingerFor is how long the output of a service stays open between two daemons. Without any a service gets SIGPIPE. It must not stay
// open for good, because a service would block when the pipe is full.
const lingerFor = 10 * time.Second

// Linger keeps the output of the services in a run directory open for 10 s, even if this process ends. Call it before a successor
// takes over, which reads on.
func Linger(runDir string) error {
	paths, _ := filepath.Glob(filepath.Join(escapeGlob(runDir), outputOf(filePrefix+"*"))) // the pattern is valid
	cmd := exec.Command("sleep", fmt.Sprint(lingerFor.Seconds()))                          //nolint:noctx // it outlives this process
	for _, path := range paths {
		if r, err := openOutput(path); err == nil { // else its service has just stopped
			defer r.Close()
			cmd.ExtraFiles = append(cmd.ExtraFiles, r)
		}
	}
	if len(cmd.ExtraFiles) == 0 {
		return nil
	}
	return own.Start(cmd)
}

// openOutput opens a named pipe of outputPipe for reading.
func openOutput(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0)
}

// gateScript waits for a line on descriptor 3 and then executes the program. If this daemon dies before it
// has written the run file, there is no line, and the script exits without an effect.
const gateScript = `IFS= read -r go <&3 && exec "$@" 3<&-`

// startGated starts a process that executes the program only after commit has returned nil. commit gets the
// process ID, which does not change. Until then the process has no children, so commit can move it to a control group.
func startGated(ctx context.Context, args, env []string, named string, follow func(*os.File), commit func(pid int) error) (*child, error) {
	if _, err := script.Find(ctx, args[0]); err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	cmd := exec.Command("/bin/sh", append([]string{"-c", gateScript, "guard"}, args...)...) //nolint:noctx // a service outlives the call that started it
	cmd.Env = env
	cmd.ExtraFiles = []*os.File{r}
	c, err := startProcess(cmd, named, follow)
	_ = r.Close()
	if err != nil {
		return nil, err
	}
	if err := commit(c.pid); err != nil {
		return nil, err // closing w makes the script exit without starting the program
	}
	_, err = w.WriteString("go\n")
	return c, err
}

// run runs a command until it exits or ctx ends. In the second case the command and its process group are
// killed, and the error wraps that of ctx.
func run(ctx context.Context, args, env []string, follow func(*os.File)) error {
	if ctx.Err() != nil {
		return wait.Named(ctx, ctx.Err())
	}
	program, err := script.Find(ctx, args[0])
	if err != nil {
		return err
	}
	cmd := exec.Command(program, args[1:]...) //nolint:noctx // its whole process group is killed below
	cmd.Args[0] = args[0]
	cmd.Env = env
	c, err := startProcess(cmd, "", follow)
	if err != nil {
		return err
	}
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
	}
	_ = unix.Kill(-c.pid, unix.SIGKILL) // not reaped yet, so the ID still belongs to it
	select {
	case <-c.done:
		return fmt.Errorf("%s was killed, because %w", args[0], context.Cause(ctx))
	case <-time.After(killLimit): // it hangs in the kernel; the goroutine waits on until it exits
		return fmt.Errorf("%s could not be killed after it was cancelled (%w)", args[0], context.Cause(ctx))
	}
}

// exitCode returns the exit status of a command, or false if it did not exit normally.
func exitCode(err error) (int, bool) {
	if err == nil {
		return 0, true
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return exit.ExitCode(), true
	}
	return 0, false
}
