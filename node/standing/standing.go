package standing

import (
	"slices"

	"github.com/solovip/solovip/arbiter/readiness"
)

// `solovip reload --all` loads a new configuration on one node after another, and has to stop before a mistake in it reaches them all. So
// it lists what fails on a node, its "troubles", before and after the reload, and stops if there is a new one. This file has that list and
// the comparison, and the facts from which the effect of a reload is predicted before it is loaded.

// Claim is the state of one claim on this node, as far as it matters for a reload. Its guarded services are those that solovip starts and
// stops, and a guard is the configuration block of such a service or of a health check.
type Claim struct {
	Name        string
	Held        bool
	ServicesRun bool // its guarded services run here
	// ServicesFail says that this node is the holder, and that its guarded services have failed.
	ServicesFail bool
	// Down says that no node holds the claim, or that the holder's own guards show its service as down. A check that fails after a
	// reload is then no news. A DOWN in the status is not enough, because that may rest on a backup's failed request.
	Down     bool
	Failover readiness.Failover // with Held: what would follow if this node let go
	Troubles Troubles
}

// Trouble is a check or a VRRP instance that has failed, or has no result yet. It is sent to other nodes as JSON.
type Trouble struct {
	About   string `json:"about"` // as in "guard web". It is the same before and after a reload
	Text    string `json:"text"`
	Pending bool   `json:"pending,omitempty"` // it has no result yet
	Claim   string `json:"claim,omitempty"`   // the claim whose outage would explain it; empty if none would, as with a FAULT
}

// AboutGuard returns the About of a guard's health check.
func AboutGuard(name string) string { return "guard " + name }

// Troubles lists the troubles of one node.
type Troubles []Trouble

// Failed returns the trouble with the given About, and false if there is none or it is only pending.
func (all Troubles) Failed(about string) (Trouble, bool) {
	i := slices.IndexFunc(all, func(t Trouble) bool { return t.About == about && !t.Pending })
	if i < 0 {
		return Trouble{}, false
	}
	return all[i], true
}

// Of returns the troubles of all claims, each once.
func Of(claims []Claim) (all Troubles) {
	told := map[string]bool{}
	for _, c := range claims {
		for _, t := range c.Troubles {
			if !told[t.About] {
				told[t.About] = true
				all = append(all, t)
			}
		}
	}
	return all
}

// Since returns the troubles that had not already failed in before, split into failed and pending ones. It ignores troubles of the
// claims in down, which were down before the reload: their clients have nothing to lose, and a reload that may repair them must not be
// blocked.
func (all Troubles) Since(before Troubles, down []string) (failed, pending Troubles) {
	for _, t := range all {
		_, failedBefore := before.Failed(t.About)
		switch {
		case failedBefore, slices.Contains(down, t.Claim):
		case t.Pending:
			pending = append(pending, t)
		default:
			failed = append(failed, t)
		}
	}
	return failed, pending
}
