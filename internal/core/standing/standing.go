package standing

import (
	"slices"

	"github.com/solovip/solovip/internal/core/readiness"
)

// Claim is how a node stands for one claim.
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

// Trouble is a check or an instance that is not well. It travels to other nodes.
type Trouble struct {
	About   string `json:"about"` // as in "guard web". It is the same before and after a reload
	Text    string `json:"text"`
	Pending bool   `json:"pending,omitempty"` // it has no result yet
	Claim   string `json:"claim,omitempty"`   // whose outage would explain it; empty: none would, as with a FAULT
}

// AboutGuard returns the About of a guard's health check.
func AboutGuard(name string) string { return "guard " + name }

// Troubles are those of a node.
type Troubles []Trouble

// Failed returns the failure of something.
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

// Since returns the troubles that are new. Those of a claim that was down do not count: nothing may block its correction.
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
