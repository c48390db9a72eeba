package provision

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/cmd/internal/enrol"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/status"
)

// The members of a running cluster agree among themselves on who belongs to it, so the cluster blocks in the witness's files can become
// outdated. This file updates those blocks, and has helpers for looking up members.

// syncMembers rewrites the cluster blocks on the witness so that they list the members on which each cluster has agreed. It returns the
// resulting configuration. On a node, the daemon does this by itself.
func (h Host) syncMembers(ctx context.Context, site *config.Site) (*config.Site, error) {
	a, err := enrol.OpenAuthority(h.enrolment())
	if err != nil {
		return site, err
	}
	agreed := map[string][]status.Member{}
	now, _ := h.witnessStatus(ctx) // if the witness does not answer, nothing is changed
	for _, c := range now.Clusters {
		if _, twice := agreed[c.Name]; twice {
			c.Agreed = nil // two clusters have this name, so it is unclear which block belongs to which
		}
		agreed[c.Name] = c.Agreed
	}
	changed := false
	for _, name := range slices.Sorted(maps.Keys(agreed)) {
		written, failed := h.syncCluster(name, agreed[name], a.Guests(time.Now(), now.Left()))
		changed, err = changed || written, errors.Join(err, failed)
	}
	if err != nil || !changed {
		return site, err
	}
	site, _ = h.site(nil)
	return site, h.reloadWitness(ctx) // so that etcd refuses removed nodes
}

// syncCluster updates one cluster block. If the block's members were edited by hand, it leaves the file alone, and only prints what the
// operator should write there.
func (h Host) syncCluster(name string, agreed []status.Member, guests []netip.Addr) (written bool, err error) {
	site, _ := h.site(nil)
	c := clusterNamed(site, name)
	if c == nil || len(agreed) == 0 {
		return false, nil
	}
	nodes, err := mergeNodes(c, agreed, guests)
	if err != nil || slices.EqualFunc(nodes, c.Nodes, sameMember) {
		return false, err
	}
	var lines []string
	for _, n := range nodes {
		lines = append(lines, fmt.Sprintf("node %s %v", n.Name, n.Addr))
	}
	list := strings.Join(lines, ", ")
	if !c.Kept {
		h.progress("%s does not list the cluster's current nodes. Its member list was written or edited by hand, so solovip does not "+
			"change it. Put these lines in its cluster block: %s", c.Pos.File, list)
		return false, nil
	}
	text, err := os.ReadFile(c.Pos.File)
	if err != nil {
		return false, err
	}
	files := drafts{c.Pos.File: c.WithNodes(text, nodes, settings.Mode(site.Config) == arbiter.ModeQuorum)}
	if err := h.checkServed(files, name); err != nil {
		return false, err
	}
	h.progress("%s now lists the cluster's current nodes: %s", c.Pos.File, list)
	return true, files.write(c.Pos.File)
}

// mergeNodes returns the nodes that a cluster block should list: the agreed members, and the guests that the block already has. The nodes
// that are already in the block come first, in their existing order.
func mergeNodes(c *config.Cluster, agreed []status.Member, guests []netip.Addr) (all []config.Member, err error) {
	var now []config.Member
	for _, m := range agreed {
		addr, err := netip.ParseAddr(m.Address)
		if err != nil {
			return nil, fmt.Errorf("the address of the member %s is not valid: %w", m.Name, err)
		}
		if !m.Witness {
			now = append(now, config.Member{Name: m.Name, Addr: addr})
		}
	}
	for _, old := range c.Nodes {
		i := slices.IndexFunc(now, func(m config.Member) bool { return m.Name == old.Name })
		switch {
		case i >= 0:
			all, now = append(all, now[i]), slices.Delete(now, i, i+1)
		case slices.Contains(guests, old.Addr) && !slices.ContainsFunc(agreed, func(m status.Member) bool { return m.Address == old.Addr.String() }):
			all = append(all, old)
		}
	}
	return append(all, now...), nil
}

func sameMember(a, b config.Member) bool { return a.Name == b.Name && a.Addr == b.Addr }

// clusterNamed returns the first cluster with the name, or nil.
func clusterNamed(site *config.Site, name string) *config.Cluster {
	if i := slices.IndexFunc(site.Clusters, func(c *config.Cluster) bool { return c.Name == name }); i >= 0 {
		return site.Clusters[i]
	}
	return nil
}

// MemberNamed returns the member with that name from a node's list. If there is none, its address is empty.
func MemberNamed(s status.Snapshot, name string) status.Member {
	if s.Members != nil {
		if i := slices.IndexFunc(s.Members.List, func(m status.Member) bool { return m.Name == name }); i >= 0 {
			return s.Members.List[i]
		}
	}
	return status.Member{Name: name}
}

// reachable reports whether the node with this status can reach the named peer.
func reachable(s status.Snapshot, name string) bool {
	return slices.ContainsFunc(s.Peers, func(p status.Peer) bool { return p.Name == name && p.Heard })
}
