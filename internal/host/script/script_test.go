package script

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/needs"
)

const (
	plenty = time.Minute
	// short is a timeout for scripts. It is long enough for a shell on a busy machine to get to its point.
	short = 2 * time.Second
)

// shell returns a Script that runs text in a shell.
func shell(text string, args ...string) Script {
	return Script{Args: append([]string{"/bin/sh", "-c", text}, args...)}
}

func TestRunTellsTheStatus(t *testing.T) {
	if err := shell("exit 0").Run(t.Context(), plenty); err != nil {
		t.Error(err)
	}
	err := shell("exit 7").Run(t.Context(), plenty)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 7 {
		t.Errorf("status 7 is %v", err)
	}
	if err := (Script{Args: []string{"/no/such/program"}}).Run(t.Context(), plenty); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("no program is %v", err)
	}
	if err := (Script{}).Run(t.Context(), plenty); err == nil {
		t.Error("no words are no error")
	}
}

func TestRunExplainsStatus127(t *testing.T) {
	t.Parallel()
	if err := shell("no-such-command").Run(t.Context(), time.Minute); err == nil || !strings.Contains(err.Error(), "exit status 127 (in a shell: command not found)") {
		t.Errorf("the error is %v", err)
	}
}

func TestRunAddsToTheEnvironment(t *testing.T) {
	s := shell(`test "$ADDED" = "two words" && test "$KEPT" = yes`)
	t.Setenv("KEPT", "yes")
	s.Env = []string{"ADDED=two words"}
	if err := s.Run(t.Context(), plenty); err != nil {
		t.Error(err)
	}
}

// TestRunKillsTheGroup: the child processes of a script are killed with it, even if they ignore signals.
func TestRunKillsTheGroup(t *testing.T) {
	for _, row := range []struct {
		name, text string
		limit      time.Duration // 0: the context is canceled
	}{
		{"canceled", "sleep 600 & echo started >&3; wait", 0},
		{"over its limit", "sleep 600 & echo started >&3; wait", short},
		{"over its limit and stubborn", `trap "" TERM; sleep 600 & echo started >&3; wait`, short},
		{"over its limit, and leaves its child behind", `(trap "" TERM; sleep 600) & echo started >&3; wait`, short},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			pipe := filepath.Join(t.TempDir(), "pipe")
			if err := syscall.Mkfifo(pipe, 0o600); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			ended := make(chan error, 1)
			go func() { ended <- shell(`exec 3>"$1"; `+row.text, "sh", pipe).Run(ctx, cmp.Or(row.limit, plenty)) }()
			all, err := os.Open(pipe)
			if err != nil {
				t.Fatal(err)
			}
			defer all.Close()
			if err := all.SetReadDeadline(time.Now().Add(plenty)); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(all, make([]byte, len("started\n"))); err != nil {
				t.Fatal(err)
			}
			if row.limit == 0 {
				cancel()
			}
			if err := <-ended; err == nil {
				t.Error("a killed script is no error")
			}
			// The pipe ends when no process is left that could write to it.
			if _, err := all.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("its child still runs: %v", err)
			}
		})
	}
}

// TestRunAsksFirst: a script that exceeds its limit has time to clean up.
func TestRunAsksFirst(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	err := shell(`trap 'echo done >"$1"; exit 0' TERM; sleep 600 & wait`, "sh", file).Run(t.Context(), short)
	if err == nil || !strings.HasSuffix(err.Error(), "killed after 2.0 s") {
		t.Errorf("a script over its limit is %v", err)
	}
	if text, err := os.ReadFile(file); string(text) != "done\n" {
		t.Errorf("%q, %v", text, err)
	}
}

func asRoot(t *testing.T) {
	t.Helper()
	if os.Getuid() != 0 {
		if os.Getenv("CI") == "true" {
			t.Fatal("not root")
		}
		t.Skip("not root")
	}
}

func TestRunAsAnotherUser(t *testing.T) {
	asRoot(t)
	nobody, err := user.Lookup("nobody")
	if err != nil {
		t.Fatal(err)
	}
	for spec, group := range map[string]string{"nobody": nobody.Gid, "nobody:daemon": "1", "nobody daemon": "1"} {
		s := shell(`test "$(id -u):$(id -g)" = "$1:$2"`, "sh", nobody.Uid, group)
		s.User = spec
		if err := s.Run(t.Context(), plenty); err != nil {
			t.Errorf("%s: %v", spec, err)
		}
	}
	for _, spec := range []string{"nosuchuser", "nobody:nosuchgroup"} {
		s := shell("exit 0")
		s.User = spec
		if err := s.Run(t.Context(), plenty); err == nil || !strings.Contains(err.Error(), "nosuch") {
			t.Errorf("%s: %v", spec, err)
		}
	}
	s := shell("exit 0")
	if s.User = "root"; s.Run(t.Context(), plenty) != nil {
		t.Error("its own user may not run it")
	}
	if cred, err := Credential("root"); cred != nil || err != nil {
		t.Errorf("to stay who one is takes %v, %v", cred, err)
	}
}

// A script may read what its user may read through a group, such as docker's socket through the group docker.
func TestGroupsOfTheUser(t *testing.T) {
	needs.Namespaces(t)
	asRoot(t)
	groups, err := os.ReadFile("/etc/group")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "group")
	if err := os.WriteFile(file, append(groups, "\nsocket:x:4712:nobody\n"...), 0o644); err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // never unlocked: only this thread has the file open, and it ends with the test
	for _, err := range []error{
		unix.Unshare(unix.CLONE_FS | unix.CLONE_NEWNS),
		unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""),
		unix.Mount(file, "/etc/group", "", unix.MS_BIND, ""),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	cred, err := Credential("nobody")
	if err != nil || !slices.Contains(cred.Groups, 4712) {
		t.Errorf("credential = %+v, %v, want the group 4712 too", cred, err)
	}
}

// TestAwaitLetsASlowScriptGoOn: keepalived lets a notify script finish, however long it takes.
func TestAwaitLetsASlowScriptGoOn(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := os.OpenFile(pipe, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx, cancel := context.WithCancel(t.Context())
	err = shell(`sleep 1; echo done >"$0"`, pipe).Await(ctx, 10*time.Millisecond)
	cancel()
	if err == nil || !strings.Contains(err.Error(), "still running after 10 ms") {
		t.Errorf("a slow script is %v", err)
	}
	if err := r.SetReadDeadline(time.Now().Add(plenty)); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Read(make([]byte, 8)); err != nil {
		t.Errorf("the script has not finished: %v", err)
	}
	if err := shell("exit 7").Await(t.Context(), plenty); err == nil || !strings.Contains(err.Error(), "status 7") {
		t.Errorf("status 7 is %v", err)
	}
}
