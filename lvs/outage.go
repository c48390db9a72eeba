package lvs

import "slices"

// Outage is why clients of virtual servers are not served as configured.
type Outage struct {
	Why     string   `json:"why"`
	Servers []string `json:"servers"` // the names of those concerned; empty: the kernel balances, but not as configured
	// Partly says that their clients still reach a server: the sorry server, or fewer real servers than the quorum.
	Partly bool `json:"partly,omitempty"`
}

// Outages returns the virtual servers that do not serve as configured, by cause.
func (b *Balancer) Outages() []Outage {
	refused := Outage{Why: b.kernel.trouble(), Servers: []string{}}
	none, weightless := Outage{Why: "too few real servers are up"}, Outage{Why: "no real server has a weight above 0"}
	sorry := Outage{Why: "the sorry server gets the connections, and it has no health check", Partly: true}
	few := Outage{Why: "the remaining real servers get the connections", Partly: true}
	for _, s := range b.servers {
		var cause *Outage
		switch weight := s.weigh(); {
		case slices.ContainsFunc(s.cfg.Keys, b.kernel.lacks):
			cause = &refused
		case b.suspended(s) || s.quorum && weight > 0:
			continue
		case !s.quorum && s.cfg.Sorry != nil:
			cause = &sorry
		case weight > 0:
			cause = &few
		case slices.ContainsFunc(s.reals, func(r *real) bool { return r.alive }):
			cause = &weightless
		default:
			cause = &none
		}
		cause.Servers = append(cause.Servers, s.cfg.Name)
	}
	all := []Outage{} // null in JSON would break scripts
	if refused.Why != "" {
		all = append(all, refused)
	}
	for _, o := range []Outage{none, weightless, sorry, few} {
		if len(o.Servers) > 0 {
			all = append(all, o)
		}
	}
	return all
}
