package tryout

import (
	"context"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
)

// Pools describes the virtual servers whose configuration changes. The settings do not include the checks of real servers, so Running and
// Next load the whole configurations. The zero Pools means that no virtual server changes.
type Pools struct {
	Changed       map[string]bool // the names of the virtual servers that change
	Running, Next func() *config.Config
	// Dead runs each check once, and returns the names of the virtual servers whose real servers all fail.
	Dead func(context.Context, *config.Config) []string
}

// tryPools reports a loss for each changed virtual server that has a healthy real server now, but would have none after the reload.
func (t *trial) tryPools(ctx context.Context) {
	p := t.Pools
	if len(p.Changed) == 0 {
		return
	}
	dead := p.Dead(ctx, onlyPools(p.Next(), func(name string) bool { return p.Changed[name] }))
	if len(dead) == 0 {
		return
	}
	deadBefore := p.Dead(ctx, onlyPools(p.Running(), func(name string) bool { return slices.Contains(dead, name) }))
	if ctx.Err() != nil {
		t.effect("the changed virtual servers are NOT TESTED, because their checks take too long; test them with: solovip lvs check")
		return
	}
	for _, name := range dead {
		if !slices.Contains(deadBefore, name) {
			t.loss("this node STOPS SERVING the virtual server " + name + ", because none of its real servers passes the new checks")
		}
	}
}

func onlyPools(cfg *config.Config, wanted func(name string) bool) *config.Config {
	cfg.Virtual.Servers = slices.DeleteFunc(cfg.Virtual.Servers, func(s virtual.Server) bool { return !wanted(s.Name) })
	return cfg
}
