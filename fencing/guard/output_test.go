package guard

import (
	"log/slog"
	"slices"
	"testing"
	"time"
)

// slowLog takes longer for each line than a command's output is usually waited for, as a reader on a busy host does.
type slowLog struct{}

func (slowLog) Write(line []byte) (int, error) {
	time.Sleep(3 * lastWords) //nolint:forbidigo // the reader has to be late
	return len(line), nil
}

func TestALateReaderGetsAllOutput(t *testing.T) {
	t.Parallel()
	said, err := runSaying(t.Context(), slog.New(slog.NewTextHandler(slowLog{}, nil)), "role", sh("echo notice; echo primary").Args, nil)
	if err != nil || !slices.Equal(said, []string{"notice", "primary"}) {
		t.Errorf("it has said %q: %v", said, err)
	}
}
