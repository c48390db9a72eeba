package keepalived

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/host/smallpages"
)

// keepalived puts itself into the background unless it gets --dont-fork. A Go program cannot fork, so this file starts the program again.

// forkPatience is how long Fork waits for the daemon to answer or to exit. After that, Fork assumes success, because a startup_script may
// take longer.
const forkPatience = 5 * time.Second

// Fork puts the daemon into the background, by starting this program again with --dont-fork in a new session. It returns when the daemon
// answers on its control socket in runDir, or after forkPatience. If the daemon fails before that, Fork returns an error. If console is
// true, the daemon inherits standard error.
func Fork(ctx context.Context, args []string, runDir string, console bool) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(program, append(args[1:len(args):len(args)], "--dont-fork")...) //nolint:noctx,gosec // it has to outlast this process
	cmd.Args[0], cmd.SysProcAttr = args[0], &syscall.SysProcAttr{Setsid: true}
	if console {
		cmd.Stderr = os.Stderr
	}
	done := smallpages.Usual()
	err = cmd.Start()
	if done(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, forkPatience)
	defer cancel()
	result := make(chan error, 2)
	go func() { result <- cmd.Wait() }()
	go func() {
		for !answers(ctx, runDir) && wait.Pause(ctx, 10*time.Millisecond) {
			continue
		}
		result <- nil
	}()
	if err := <-result; err != nil {
		return fmt.Errorf("the daemon exited during startup (%w): see syslog, or add -nl to the command line", err)
	}
	return nil
}

// answers reports whether the daemon in runDir answers on its control socket, which shows that it has read its configuration.
func answers(ctx context.Context, runDir string) bool {
	client, err := control.Dial(runDir)
	if err != nil {
		return false
	}
	_, err = client.Snapshot(ctx)
	return err == nil || control.Excused(err) != nil
}
