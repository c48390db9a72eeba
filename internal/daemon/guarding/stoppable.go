package guarding

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/solovip/solovip/internal/shellword"
	"github.com/solovip/solovip/internal/wait"
)

// Stoppable returns an error if a handover of the claim could not finish, because systemd hangs. The node learns that only at the next check.
// Without a name it looks at all claims whose services run here. Any goroutine may call it.
func (gs *Guards) Stoppable(ctx context.Context, claim string) error {
	ctx, cancel := wait.Limit{Name: "the time to ask systemd", Time: 1500 * time.Millisecond}.Within(ctx) // the operator's command has 2 s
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
			errs = append(errs, fmt.Errorf("%s stays on this node, because solovip could not verify a stop of its guarded services (%w); `solovip fence now %s` kills them and moves it",
				name, err, shellword.Quote(name)))
		}
	}
	return errors.Join(errs...)
}
