package await

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// longestValue is how many bytes of a value a message shows. Long values are mostly logs, so the message keeps their end.
const longestValue = 2000

// recorders has the Recorder of each wait that is under way, as its keys.
var recorders sync.Map //nolint:gochecknoglobals // a condition and the harness that it calls have nothing in common but the test

// Recorder keeps what a test sees while it waits, so that a wait that times out can say what the test saw instead.
// A harness with a wait of its own calls [Record] before the first look, and prints the Recorder when it gives up.
type Recorder struct {
	tb testing.TB

	mu     sync.Mutex                // guards latest
	latest map[subject]func() string // each function prints the value that was seen last
}

// subject is something that a test looks at.
type subject struct {
	name string
	call uintptr // tells apart the calls of Seen in one line
}

func compareSubjects(a, b subject) int {
	return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.call, b.call))
}

// Record begins to keep the values that this test passes to [Seen] and [Note]. The caller has to call Stop.
func Record(tb testing.TB) *Recorder {
	tb.Helper()
	r := &Recorder{tb: tb, latest: map[subject]func() string{}}
	recorders.Store(r, struct{}{})
	return r
}

// Stop ends the recording.
func (r *Recorder) Stop() { recorders.Delete(r) }

// String returns the last value of each subject, as text to append to a message. It is empty if the test has noted nothing.
func (r *Recorder) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.latest) == 0 {
		return ""
	}
	var text strings.Builder
	text.WriteString("\nThe test last saw:")
	for _, of := range slices.SortedFunc(maps.Keys(r.latest), compareSubjects) {
		value := strings.TrimSpace(r.latest[of]())
		if len(value) > longestValue {
			value = "..." + value[len(value)-longestValue:]
		}
		fmt.Fprintf(&text, "\n  %s: %s", of.name, strings.ReplaceAll(value, "\n", "\n    "))
	}
	return text.String()
}

// Note tells the waits of this test that it has seen a value. The name says of what, as in "n1 has 10.0.0.100". A harness calls Note
// wherever a test looks at a host. Outside a wait it does nothing.
func Note[T any](tb testing.TB, name string, value T) {
	tb.Helper()
	note(tb, subject{name: name}, value)
}

func note[T any](tb testing.TB, of subject, value T) {
	tb.Helper()
	for key := range recorders.Range {
		r, isRecorder := key.(*Recorder)
		if !isRecorder || r.tb != tb {
			continue
		}
		r.mu.Lock()
		r.latest[of] = func() string { return fmt.Sprintf("%+v", value) }
		r.mu.Unlock()
	}
}

// Seen returns the value, and notes it under the caller's file and line. Put it around what a condition looks at:
//
//	await.That(t, "the script has run", func() bool { return await.Seen(t, content(out)) == "up\n" })
func Seen[T any](tb testing.TB, value T) T {
	tb.Helper()
	call, file, line, _ := runtime.Caller(1)
	note(tb, subject{name: fmt.Sprintf("%s:%d", filepath.Base(file), line), call: call}, value)
	return value
}
