package metrics

import (
	"slices"
	"strings"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/status"
)

// identity writes what tells a node's cluster from others of the same name. Neither label is enough: clusters may share a mesh key or
// have none, and separate networks may have the same addresses.
func (s scrape) identity(id string, configured []status.Member, agreed *status.Members) {
	members := configured
	if agreed != nil && len(agreed.List) > 0 {
		members = agreed.List
	}
	info := s.gauge("solovip_cluster_info", "Identifies the cluster: the labels contain the ID of its first mesh key and the "+
		"addresses of its nodes. Always 1.", "id", "nodes")
	info(1, id, nodesLabel(members))
}

// identities writes the same for the clusters of a witness.
func (s scrape) identities(clusters []control.WitnessCluster) {
	info := s.gauge("solovip_witness_cluster_info",
		"Identifies each cluster of the witness, as solovip_cluster_info does on a node. Always 1.", "cluster", "id", "nodes")
	for _, c := range clusters {
		members := slices.Clone(c.Agreed)
		if len(members) == 0 {
			for _, m := range c.Members {
				members = append(members, status.Member{Address: m.Address.String()})
			}
		}
		info(1, c.Name, c.ID, nodesLabel(members))
	}
}

// nodesLabel returns the addresses of the nodes, in the same order on each member.
func nodesLabel(members []status.Member) string {
	var addresses []string
	for _, m := range members {
		if !m.Witness {
			addresses = append(addresses, m.Address)
		}
	}
	slices.Sort(addresses)
	return strings.Join(addresses, " ")
}
