package control

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
)

// TestLookingKeepsNobodyOut: a command like `solovip node --take-over` repeatedly checks which process owns the run
// directory. A daemon that starts at the same time must not take that check for another daemon.
func TestLookingKeepsNobodyOut(t *testing.T) {
	dir := t.TempDir()
	done, ended := make(chan struct{}), make(chan struct{})
	var looks atomic.Int64
	go func() {
		defer close(ended)
		for ; ; looks.Add(1) {
			select {
			case <-done:
				return
			default:
			}
			if pid, err := Owner(dir); err == nil && pid != os.Getpid() {
				t.Errorf("process %d has the directory", pid)
			}
		}
	}()
	for n := 0; n < 2000 || looks.Load() < 100; n++ {
		l, err := Listen(dir)
		if err != nil {
			t.Error(err)
			break
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
	close(done)
	<-ended
}

// TestLockOfADeadDaemonIsWaitedFor: if a daemon is killed while it starts a program, the new process still has the
// lock for a moment. A living daemon keeps its lock.
func TestLockOfADeadDaemonIsWaitedFor(t *testing.T) {
	dir := t.TempDir()
	dead := exec.Command("true")
	if err := dead.Run(); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(filepath.Join(dir, lockFile))
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, wholeFile()); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprintln(f, dead.Process.Pid); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(50*time.Millisecond, func() { _ = f.Close() }) // the program is running now
	l, err := Listen(dir)
	if err != nil {
		t.Fatal(err)
	}
	if pid, err := Owner(dir); pid != os.Getpid() {
		t.Errorf("the directory is that of process %d: %v", pid, err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if _, err := Owner(dir); !errors.Is(err, ErrUnreachable) {
		t.Errorf("nobody has it any more: %v", err)
	}
}

// TestSocketIsRemoved: somebody removes the run directory while the daemon runs, or only the socket. Commands reach it
// again soon, and the directory has an owner. After the stop nothing is left.
func TestSocketIsRemoved(t *testing.T) {
	t.Parallel()
	dir, _, stop := start(t)
	for _, path := range []string{dir, SocketPath(dir)} {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
		await.That(t, "commands reach the daemon", func() bool {
			c, err := Dial(dir)
			if err == nil {
				_, err = c.Snapshot(t.Context())
			}
			return await.Seen(t, err) == nil
		})
		if pid, err := Owner(dir); pid != os.Getpid() {
			t.Errorf("the directory is that of process %d: %v", pid, err)
		}
	}
	stop()
	if _, err := os.Lstat(SocketPath(dir)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the socket after the stop: %v", err)
	}
}
