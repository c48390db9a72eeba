package script

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/deadfs"
)

// TestFileSystemDoesNotAnswer runs programs on a file system that does not answer. Each Run returns after its
// timeout, and other programs can be started all the time.
func TestFileSystemDoesNotAnswer(t *testing.T) {
	t.Parallel()
	dead := Script{Args: []string{filepath.Join(deadfs.Mount(t), "check")}}
	ended := make(chan error)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { ended <- dead.Run(ctx, plenty) }()
	if err := dead.Run(t.Context(), 200*time.Millisecond); !errors.Is(err, ErrNoAnswer) {
		t.Errorf("a program that does not answer is %v", err)
	}
	if err := shell("exit 0").Run(t.Context(), plenty); err != nil {
		t.Errorf("another one meanwhile: %v", err)
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("one that is canceled is %v", err)
	}
	if err := shell("exit 0").Run(ctx, plenty); !errors.Is(err, context.Canceled) || errors.Is(err, ErrNoAnswer) {
		t.Errorf("one that is not even tried, because nobody wants it any more, is %v", err)
	}
	for range 2 * maxStuck {
		if err := dead.Run(t.Context(), time.Microsecond); !errors.Is(err, ErrNoAnswer) {
			t.Fatal(err)
		}
	}
	looks.Lock()
	defer looks.Unlock()
	if n := looks.at[dead.Args[0]]; n > maxStuck {
		t.Errorf("%d looks hang", n)
	}
}
