package guarding

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/internal/text/shellword"
)

// Stoppable returns an error if a handover of the claim could not finish because systemd hangs. Stoppable asks systemd now, because the
// node would only find out at its next check. An empty claim means all claims whose services run here. Any goroutine may call this method.
func (gs *Guards) Stoppable(ctx context.Context, claim string) error {
	// The answer has to come before the operator's command times out, which is after 2 s.
	ctx, cancel := wait.Limit{Name: "the time limit for querying systemd", Time: 1500 * time.Millisecond}.Within(ctx)
	defer cancel()
	gs.changes.Lock()
	all := maps.Clone(gs.byClaim)
	gs.changes.Unlock()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(all)) {
		g := all[name]
		g.mu.Lock()
		off := g.off
		g.mu.Unlock()
		if off || claim != "" && claim != name {
			continue
		}
		if err := g.only.Stoppable(ctx); err != nil {
			errs = append(errs, fmt.Errorf("%s stays on this node, because solovip would be unable to verify that its guarded "+
				"services have stopped (%w); to kill the services and move the VIP anyway, run `solovip fence now %s`",
				name, err, shellword.Quote(name)))
		}
	}
	return errors.Join(errs...)
}
