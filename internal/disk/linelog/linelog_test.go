package linelog

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestOnlyAFullDiskHasToBeFreed(t *testing.T) {
	const advice = "free some disk space"
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	l := New(Config{Dir: file, Name: "log"})
	err := l.Append([]byte("a line\n"))
	if !errors.Is(err, syscall.ENOTDIR) || strings.Contains(err.Error(), advice) {
		t.Errorf("the directory is a file: %v", err)
	}
	for cause, full := range map[error]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EROFS: false, syscall.EIO: false} {
		got := l.explain(&os.PathError{Op: "write", Path: file, Err: cause}).Error()
		if !strings.Contains(got, "waiting in memory: 1") || strings.Contains(got, advice) != full {
			t.Errorf("%v: %s", cause, got)
		}
	}
}
