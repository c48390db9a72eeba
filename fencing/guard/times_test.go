package guard

import (
	"os"
	"testing"
)

// With Patience the test would take 90 s, and the service would end in order.
func TestWhatAStopCommandLeavesIsKilled(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	check(t, os.WriteFile(p.path("daemon"), []byte(`cd "$1"; trap 'trap "" TERM; sleep 60; touch ended; exit' TERM; echo $$ >pid; while :; do sleep 0.05; done`), 0o600))
	g := p.guard(Config{Start: sh("sh %s %s &", p.path("daemon"), p.dir), Stop: sh("kill $(cat %s)", p.path("pid")), StopTimeout: brief, Grace: NoLimit})
	check(t, g.Start(t.Context(), nil))
	pid := p.pid("pid")
	check(t, NewSet(g).StopWhile(t.Context(), t.Context()))
	if alive(pid) || p.exists("ended") {
		t.Errorf("it lives (%t), or has ended by itself", alive(pid))
	}
}
