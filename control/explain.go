package control

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/solovip/solovip/status"
)

const explainPath = "/v1/witness/explain"

func (s *Server) explainRoute() Route {
	return Route{
		Method: http.MethodGet, Path: explainPath, Summary: "One resource group as a node sees it. " +
			"A witness forwards the request to a node, trying the holder first",
		Query: map[string]string{
			"cluster": "the cluster's name, if the witness serves several",
			"id":      "the cluster's ID, if several clusters have the same name",
			"claim":   "the instance or sync group, if there are several",
		},
		Answer: status.Snapshot{},
		handler: offered(s.Explain != nil, func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), silentWithin-time.Second) // the client has to get the reason
			defer cancel()
			query := r.URL.Query()
			part, err := s.Explain(ctx, query.Get("cluster"), query.Get("id"), query.Get("claim"))
			if err != nil {
				refuse(w, http.StatusServiceUnavailable, err.Error())
				return
			}
			reply(w, http.StatusOK, part)
		}),
	}
}

// Explain returns the part of a node's status that explains one claim. The client must come from DialWitness.
func (c *Client) Explain(ctx context.Context, cluster WitnessCluster, claim string) (status.Snapshot, error) {
	query := url.Values{"cluster": {cluster.Name}, "id": {cluster.ID}, "claim": {claim}}
	return get[status.Snapshot](ctx, c, explainPath+"?"+query.Encode())
}
