package tryout

import (
	"context"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/virtual"
)

// Pools has the virtual servers whose blocks change. The settings lack their checks. The zero Pools has none.
type Pools struct {
	Changed       map[string]bool // by name
	Running, Next func() *config.Config
	// Dead runs each check once, and returns the names of the virtual servers whose real servers all fail.
	Dead func(context.Context, *config.Config) []string
}

// tryPools finds the virtual servers that have a real server now, and would have none.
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
