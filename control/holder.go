package control

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/status"
)

// holderWithin is how long an answer about a holder waits for the daemon's loop. Probes do not wait long either.
const holderWithin = 500 * time.Millisecond

// HolderPath is the path at which load balancers and probes ask who holds a claim.
const HolderPath = "/v1/holder/{claim}"

// Holder answers who holds the claim in HolderPath: 200 if this node does, 503 if not or if that is not known, 404 if there is
// no such claim. It asks the node, or the witness unless that is nil.
func Holder(node func(context.Context) (status.Snapshot, error), witness func(context.Context) (WitnessSnapshot, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), holderWithin)
		defer cancel()
		claim := r.PathValue("claim")
		code, text := http.StatusServiceUnavailable, "solovip on this host did not answer in time"
		if witness != nil {
			if s, err := witness(ctx); err == nil {
				code, text = witnessSays(s, claim)
			}
		} else if s, err := node(ctx); err == nil && s.Node != "" { // else it is stopping
			code, text = nodeSays(s, claim)
		}
		h := w.Header()
		h.Set("Content-Type", "text/plain; charset=utf-8")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		w.WriteHeader(code)
		_, _ = fmt.Fprintln(w, text) // an error means that the client is gone
	}
}

func nodeSays(s status.Snapshot, claim string) (code int, text string) {
	i := slices.IndexFunc(s.Claims, func(c status.Claim) bool { return c.Name == claim })
	switch {
	case i < 0:
		return http.StatusNotFound, fmt.Sprintf("%s has no instance or sync group %q", s.Node, claim)
	case s.Claims[i].Phase == status.Held:
		return http.StatusOK, s.Node + " holds " + claim
	case s.Claims[i].Holder != "" && s.Claims[i].Holder != s.Node:
		return http.StatusServiceUnavailable, s.Claims[i].Holder + " holds " + claim
	}
	return http.StatusServiceUnavailable, "no node is known to hold " + claim
}

// witnessSays: a witness never holds anything itself. Several of its clusters can have a claim of the same name.
func witnessSays(s WitnessSnapshot, claim string) (code int, text string) {
	known, says := false, []string{}
	for _, cluster := range s.Clusters {
		for _, c := range cluster.Claims {
			if c.Name != claim {
				continue
			}
			known = true
			for _, name := range c.Holders {
				says = append(says, fmt.Sprintf("%s holds %s of cluster %s", name, claim, cluster.Name))
			}
		}
	}
	switch {
	case !known:
		return http.StatusNotFound, fmt.Sprintf("none of the clusters that this witness serves has an instance or sync "+
			"group %q", claim)
	case len(says) == 0:
		return http.StatusServiceUnavailable, "no node is known to hold " + claim
	}
	return http.StatusServiceUnavailable, strings.Join(says, ", ")
}
