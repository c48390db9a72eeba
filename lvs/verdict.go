package lvs

import (
	"net/netip"
	"slices"
)

// Verdict is what checks have found out about a real server. It belongs to the server, so it outlasts a change of the checks,
// and the balancer that has made it.
type Verdict struct {
	Server  string         `json:"server"`
	Real    netip.AddrPort `json:"real"`
	Down    bool           `json:"down,omitempty"`
	Weights []CheckWeight  `json:"weights,omitempty"`
}

// CheckWeight is the change of a weight by one check.
type CheckWeight struct {
	Check  CheckID    `json:"check"`
	Weighs AdjustKind `json:"weighs"` // as in Check
	Adjust Adjust     `json:"adjust"`
}

// Verdicts returns those of the real servers that are down, or whose weight a check has changed.
func Verdicts(b *Balancer) []Verdict {
	var all []Verdict
	for _, s := range b.servers {
		for _, r := range s.reals {
			if v := r.verdict(b.checks); v.Down || len(v.Weights) > 0 {
				all = append(all, v)
			}
		}
	}
	return all
}

func (r *real) verdict(checks map[CheckID]*check) Verdict {
	v := Verdict{Server: r.server.cfg.Name, Real: r.cfg.Addr, Down: r.unproven || r.judged && !r.alive}
	for _, use := range r.cfg.Checks {
		if a := r.adjustment(use.ID, checks[use.ID]); a.Kind != Keep {
			v.Weights = append(v.Weights, CheckWeight{use.ID, use.Weighs, a})
		}
	}
	return v
}

// adjustment returns how a check changes the weight of a real server: by its own result, or else as the check that it replaces.
func (r *real) adjustment(id CheckID, c *check) Adjust {
	if c.adjust.Kind != Keep {
		return c.adjust
	}
	return r.inherited[id]
}

// formerVerdict is a verdict with the checks that have made it; nil: they are not known.
type formerVerdict struct {
	Verdict

	checks []Check
}

// verdictsBefore returns the verdicts that a new configuration starts with.
func verdictsBefore(b *Balancer, cfg Config) map[overrideKey]formerVerdict {
	all := make(map[overrideKey]formerVerdict)
	if b.servers == nil && !b.started {
		for _, v := range cfg.Verdicts {
			all[overrideKey{v.Server, v.Real}] = formerVerdict{Verdict: v}
		}
	}
	for _, s := range b.servers {
		for _, r := range s.reals {
			if v := r.verdict(b.checks); v.Down || len(v.Weights) > 0 {
				all[overrideKey{v.Server, v.Real}] = formerVerdict{v, r.cfg.Checks}
			}
		}
	}
	return all
}

// inherit lets a verdict count until the present checks have results. Each weight stays with its check. If that is gone, it goes
// to the next new check that weighs in the same way. Without such a check it ends.
func (r *real) inherit(former formerVerdict) {
	if slices.Equal(former.checks, r.cfg.Checks) {
		return
	}
	r.unproven, r.inherited = former.Down, make(map[CheckID]Adjust)
	var orphans []CheckWeight
	for _, w := range former.Weights {
		if slices.ContainsFunc(r.cfg.Checks, func(c Check) bool { return c.ID == w.Check }) {
			r.inherited[w.Check] = w.Adjust
		} else {
			orphans = append(orphans, w)
		}
	}
	for _, c := range r.cfg.Checks {
		_, has := r.inherited[c.ID]
		i := slices.IndexFunc(orphans, func(w CheckWeight) bool { return w.Weighs == c.Weighs })
		if !has && i >= 0 && c.Weighs != Keep {
			r.inherited[c.ID] = orphans[i].Adjust
			orphans = slices.Delete(orphans, i, i+1)
		}
	}
}

// resumes reports whether an inherited verdict waits for the first result of a check.
func (c *check) resumes(id CheckID) bool {
	return !c.known && slices.ContainsFunc(c.users, func(r *real) bool { return r.unproven || r.inherited[id].Kind != Keep })
}
