package lvs

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// override returns the override of a real server.
func (b *Balancer) override(r *real) Override {
	return b.overrides[overrideKey{r.server.cfg.Name, r.cfg.Addr}]
}

// operate carries out an operator's command.
func (b *Balancer) operate(now time.Time, ev Operate) {
	if o := ev.Override; o.Kind > Disable || o.Kind == OverrideWeight && (o.Weight < 0 || o.Weight > MaxWeight) {
		b.emit(Respond{ID: ev.ID, Err: fmt.Sprintf("weight %d is not between 0 and %d", o.Weight, MaxWeight)})
		return
	}
	found := 0
	for _, s := range b.servers {
		if ev.Server != "" && s.cfg.Name != ev.Server {
			continue
		}
		for _, r := range s.reals {
			if r.cfg.Addr.Addr() != ev.Real.Addr() || ev.Real.Port() != 0 && r.cfg.Addr.Port() != ev.Real.Port() {
				continue
			}
			found++
			b.setOverride(now, r, ev.Override)
		}
	}
	if found == 0 {
		where := "any virtual server"
		if ev.Server != "" {
			where = "virtual server " + ev.Server
		}
		b.emit(Respond{ID: ev.ID, Err: fmt.Sprintf("there is no real server %s in %s", named(ev.Real), where)})
		return
	}
	b.storeOverrides()
	b.emit(Respond{ID: ev.ID, Text: fmt.Sprintf("%s: %s, in %d of %d virtual servers", named(ev.Real), effect(ev.Override), found, len(b.servers))})
}

// named formats a real server as the operator has named it.
func named(real netip.AddrPort) string {
	if real.Port() == 0 {
		return real.Addr().String()
	}
	return real.String()
}

// effect describes the effect of an override.
func effect(o Override) string {
	switch o.Kind {
	case NoOverride:
		return "override cleared, so the health checks and the configuration apply again"
	case Drain:
		return "weight 0 (existing connections, UDP flows and persistent clients stay on this server)"
	case OverrideWeight:
		return fmt.Sprintf("weight %d while the server is up", o.Weight)
	case Disable:
		return "removed from the IPVS table"
	}
	panic("internal error: unknown kind of override for a real server")
}

func (b *Balancer) setOverride(now time.Time, r *real, o Override) {
	key := overrideKey{r.server.cfg.Name, r.cfg.Addr}
	if b.overrides[key] == o {
		return
	}
	b.overrides[key] = o
	if o.Kind == NoOverride {
		delete(b.overrides, key)
	}
	b.tell(false, key.server, "real server "+key.real.String()+": operator command "+o.Kind.String(), effect(o))
	if b.started {
		b.judge(now, r)
	}
}

// storeOverrides stores the overrides on disk.
func (b *Balancer) storeOverrides() {
	var all []StoredOverride
	for key, o := range b.overrides {
		all = append(all, StoredOverride{key.server, key.real, o})
	}
	slices.SortFunc(all, func(x, y StoredOverride) int {
		return cmp.Or(cmp.Compare(x.Server, y.Server), x.Real.Compare(y.Real))
	})
	b.emit(StoreOverrides{all})
}

// forgetOverrides deletes the overrides of real servers that were removed. Otherwise an old override would
// unexpectedly apply when the server is added again.
func (b *Balancer) forgetOverrides() {
	if len(b.overrides) == 0 {
		return
	}
	there := make(map[overrideKey]bool)
	for _, s := range b.servers {
		for _, r := range s.reals {
			there[overrideKey{s.cfg.Name, r.cfg.Addr}] = true
		}
	}
	before := len(b.overrides)
	maps.DeleteFunc(b.overrides, func(k overrideKey, _ Override) bool { return !there[k] })
	if len(b.overrides) != before {
		b.storeOverrides()
	}
}
