package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/daemon/launch"
	"github.com/solovip/solovip/internal/testing/await"
)

// TestARefusedStartRests: a witness does the same, whose run directory systemd removes each time, and so does a node without its network
// namespace.
func TestARefusedStartRests(t *testing.T) {
	for _, c := range []struct {
		command, text, mark string
		code                int
	}{
		{"witness", "cluster {\n", "state/refused", exitUsage},
		{"node", "net_namespace nowhere\n", "run/refused", exitFailed},
	} {
		t.Run(c.command, func(t *testing.T) {
			dir := t.TempDir()
			file, mark := filepath.Join(dir, "solovip.conf"), filepath.Join(dir, c.mark)
			if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Mkdir(filepath.Dir(mark), 0o700); err != nil {
				t.Fatal(err)
			}
			start := func() *exec.Cmd {
				cmd := child(t, "solovip", c.command, "-f", file, "--run-dir", filepath.Join(dir, "run"), "--state-dir", filepath.Join(dir, "state"))
				cmd.Env = append(cmd.Env, "INVOCATION_ID=1")
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				return cmd
			}
			first := start()
			if _ = first.Wait(); first.ProcessState.ExitCode() != c.code {
				t.Fatalf("the first one ends with %v", first.ProcessState)
			}
			before := time.Now().Add(-time.Second)
			if err := os.Chtimes(mark, before, before); err != nil {
				t.Fatal(err)
			}
			second := start()
			await.That(t, "the second one waits", func() bool {
				info, err := os.Stat(mark)
				return await.Seen(t, err) == nil && info.ModTime().After(before)
			})
			if err := second.Process.Signal(syscall.SIGTERM); err != nil {
				t.Error("it does not wait: ", err)
			}
			if _ = second.Wait(); second.ProcessState.ExitCode() != c.code {
				t.Errorf("after a signal it ends with %v", second.ProcessState)
			}
		})
	}
}

// TestNodeCommandLines: each kind of command line reaches its part of the program, and ends with its exit code.
func TestNodeCommandLines(t *testing.T) {
	for _, c := range []struct {
		args, says string
		code       int
	}{
		{"node -nD --pid /nowhere/pid", "/nowhere/pid", exitFailed},
		{"node --worker lvs", "only for processes that solovip starts itself", exitUsage},
		{"node --log-format xml", "no log format", exitUsage},
		{"node --worker vrrp", "only for processes that solovip starts itself", exitUsage},
		{"node --signum JSON", "36", 0},
		{"node --help", "--use-file", 0},
		{"node --what", "lists the flags", exitUsage},
		{"node --pid /nowhere/pid -V", "not supported", exitUsage},
		{"node --pid /nowhere/pid word", "unexpected argument", exitUsage},
		{"node --pid /nowhere/pid -t -f /nowhere/conf", "/nowhere/conf", exitUsage},
		{"node --pid /nowhere/pid -f " + launch.CompletionFlag, "", 0},
	} {
		cmd := child(t, "solovip", strings.Fields(c.args)...)
		out, _ := cmd.CombinedOutput() // the exit code is checked below
		if code := cmd.ProcessState.ExitCode(); code != c.code || !strings.Contains(string(out), c.says) {
			t.Errorf("%s: exit code %d\n%s", c.args, code, out)
		}
	}
}
