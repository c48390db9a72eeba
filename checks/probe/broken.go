package probe

import (
	"context"

	"github.com/solovip/solovip/config/virtual"
)

// brokenWatcher stands for a checker that could not be built. Its outcome never changes, and is never a success.
type brokenWatcher struct{ check virtual.BrokenCheck }

// Watch reports the reason.
func (w brokenWatcher) Watch(ctx context.Context, report func(Outcome)) {
	report(Outcome{Unknown: w.check.Ignored, Why: w.check.String()})
	<-ctx.Done()
}
