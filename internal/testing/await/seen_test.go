package await_test

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/solovip/solovip/internal/testing/await"
)

// failing is a test that keeps its last message instead of failing.
type failing struct {
	testing.TB
	message string
}

func (f *failing) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestATimeoutShowsWhatTheTestSawLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := &failing{TB: t}
		await.Note(test, "before the wait", true)
		looks := 0
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			await.That(test, "the count is negative", func() bool {
				looks++
				await.Note(t, "seen by a different test", true)
				await.Note(test, "the log", strings.Repeat("old line\n", 1000)+"new line\n")
				return await.Seen(test, looks) < 0
			})
		}()
		<-ended

		want := fmt.Sprintf(`(?s)^waited 20s in vain: the count is negative
The test last saw:
  seen_test.go:\d+: %d
  the log: \.\.\..*
    new line$`, looks)
		if !regexp.MustCompile(want).MatchString(test.message) || len(test.message) > 4000 {
			t.Errorf("after %d looks the message is:\n%s", looks, test.message)
		}
	})
}
