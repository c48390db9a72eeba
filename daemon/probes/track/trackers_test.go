package track

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/node"
)

// A former holder's scripts must not learn the token of the node that holds the claim now: storage that checks tokens would let them write.
func TestScriptsLearnTheTokenOfTheOwnHolding(t *testing.T) {
	var h Tokens
	for _, tt := range []struct {
		holds       bool
		token, want arbiter.Token
	}{{false, 3, 0}, {true, 4, 4}, {false, 5, 4}, {true, 6, 6}} {
		h.Note(arbiter.Report{Claims: []arbiter.ClaimReport{{Claim: "VI_1", Holds: tt.holds, Token: tt.token}}})
		if got := h.token("VI_1"); got != tt.want {
			t.Errorf("holds %t, token %d is known: %d, want %d", tt.holds, tt.token, got, tt.want)
		}
	}
}

// TestScriptThatCannotRunHasNoResult: a script that cannot be started does not count as a success, not at the start either.
func TestScriptThatCannotRunHasNoResult(t *testing.T) {
	var log await.Log
	ctx, cancel := context.WithCancel(t.Context())
	d := New(background.New(ctx, log.Logger(), nil), nil, nil)
	program := filepath.Join(t.TempDir(), "check")
	tracker := settings.Tracker{Tracker: node.Tracker{Kind: node.Script, Name: "check"}}
	tracker.Script = config.Script{Command: reading.Command{Args: []string{program}}, Interval: 10 * time.Millisecond, Timeout: time.Minute}
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() { d.watchScript(ctx, tracker, hysteresis{rise: 1, fall: 1}, new(failedStarts)) })
	await.That(t, "a warning", func() bool { return strings.Contains(await.Seen(t, log.String()), "a tracked script cannot be run") })
	if err := os.Symlink("/bin/false", program); err != nil {
		t.Fatal(err)
	}
	if first := <-d.bg.Events; first != (node.Tracked{Tracker: tracker.Tracker, Value: node.Up(false)}) {
		t.Errorf("the first result is %+v, want that of the first run: down", first)
	}
}
