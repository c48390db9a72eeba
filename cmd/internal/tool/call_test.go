package tool_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/cmd/internal/tool"
	"github.com/solovip/solovip/internal/testing/await"
)

func TestAnswerIsPassedOn(t *testing.T) {
	t.Parallel()
	call := tool.Call{Args: []string{"sh", "-c", "echo $WORD; echo why >&2; exit 3"}, Env: []string{"WORD=no"}, Timeout: await.Patience}
	output, err := call.Output(t.Context())
	exit, exited := errors.AsType[*exec.ExitError](err)
	if output != "no\n" || !exited || exit.ExitCode() != 3 {
		t.Errorf("got %q and %v, want the standard output and exit code 3", output, err)
	}
	output, _ = call.CombinedOutput(t.Context())
	if output != "no\nwhy\n" {
		t.Errorf("got %q, want both streams", output)
	}
}

// The program's child inherits the output and survives the kill. The call must not wait for that child.
func TestProgramThatNeverAnswers(t *testing.T) {
	t.Parallel()
	call := tool.Call{
		Args:    []string{"sh", "-c", `while [ -d "$0" ]; do sleep 0.1; done & wait`, t.TempDir()},
		Timeout: 100 * time.Millisecond,
		Remedy:  "try it by hand",
		Working: func(context.Context) bool { return false },
	}
	_, err := call.Output(t.Context())
	if !errors.Is(err, tool.ErrTimeout) || !strings.HasSuffix(err.Error(), "timed out after 0.1 s: try it by hand") {
		t.Errorf("got %v, want a timeout with the remedy", err)
	}
}

func TestWorkingProgramOutlastsTheTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 50 * time.Millisecond
	finish := filepath.Join(t.TempDir(), "finish")
	began := time.Now()
	call := tool.Call{
		Args:    []string{"sh", "-c", `until [ -e "$0" ]; do sleep 0.01; done; echo done`, finish},
		Timeout: timeout,
		Working: func(context.Context) bool {
			return time.Since(began) < 4*timeout || os.WriteFile(finish, nil, 0o600) == nil
		},
	}
	output, err := call.Output(t.Context())
	if output != "done\n" || err != nil {
		t.Errorf("got %q and %v, want the program's answer", output, err)
	}
}
