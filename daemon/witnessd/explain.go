package witnessd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/node/diagnose"
	"github.com/solovip/solovip/status"
)

// explain answers `solovip explain` on a witness, by asking the nodes about a claim until one answers, starting with the holder. The
// witness does not work out by itself which node would take over, so its answer can never contradict the nodes.
func (s *site) explain(ctx context.Context, cluster, id, claim string) (status.Snapshot, error) {
	c, err := s.clusterCalled(cluster, id)
	if err != nil {
		return status.Snapshot{}, err
	}
	heard := c.heard()
	claims := claimsOf(heard)
	if claim == "" && len(claims) == 1 {
		claim = claims[0].Name
	}
	var failures []string
	for _, r := range nodesWith(heard, claim) {
		part, err := c.voter.calls.Explain(ctx, r.Node, claim)
		if err == nil {
			part.Judgement, part.Failover = diagnose.Survey(heard)
			return part, nil
		}
		failures = append(failures, err.Error())
	}
	why := cmp.Or(strings.Join(failures, "; "), "none of the nodes on which this resource group is configured is reachable")
	return status.Snapshot{}, fmt.Errorf("the witness could not get details about %q from any node (%s): "+
		"`solovip status` shows the nodes' last reports",
		claim, why)
}

// clusterCalled returns the cluster with this name and ID, or an error unless exactly one matches. An empty name or ID matches any.
func (s *site) clusterCalled(name, id string) (*cluster, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var found []*cluster
	for _, c := range s.clusters {
		if (name == "" || name == c.config.Cluster.Name) && (id == "" || id == c.id) {
			found = append(found, c)
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("%d clusters of this witness match the name %q and the id %q, but exactly one must: "+
			"`solovip status` on the witness lists its clusters", len(found), name, id)
	}
	return found[0], nil
}

// nodesWith returns the reports of the reachable nodes on which the claim is configured, with the holder first.
func nodesWith(all []status.Heard, claim string) (nodes []arbiter.Report) {
	for _, h := range all {
		switch c, has := h.Report.Claim(claim); {
		case !has || !h.Fresh || h.Report.Leaving:
		case c.Holds:
			nodes = slices.Insert(nodes, 0, h.Report)
		default:
			nodes = append(nodes, h.Report)
		}
	}
	return nodes
}
