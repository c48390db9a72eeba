package tooltest_test

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/tooltest"
)

// failure records the message with which a test would fail.
type failure struct {
	testing.TB

	message string
}

func (f *failure) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestToolThatNeverAnswersFailsTheTest(t *testing.T) {
	t.Parallel()
	inner := &failure{TB: t}
	var test sync.WaitGroup
	test.Go(func() { tooltest.RunWithin(inner, 100*time.Millisecond, "sh", "-c", "sleep 3600 & wait") })
	test.Wait()
	if !strings.Contains(inner.message, "timed out after 100ms") {
		t.Errorf("the test fails with %q, want a timeout", inner.message)
	}
}

func TestFailureOfAToolIsItsAnswer(t *testing.T) {
	t.Parallel()
	got := tooltest.Run(t, "sh", "-c", "echo out; echo err >&2; exit 5")
	if got.Code != 5 || got.Stdout != "out\n" || got.Stderr != "err\n" {
		t.Errorf("got %+v, want both streams and exit code 5", got)
	}
}
