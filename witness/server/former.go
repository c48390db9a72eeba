package server

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/solovip/solovip/witness"
)

// prefixes says what the store had below each prefix when the witness started. That shows which clusters come from format 1.
type prefixes map[string]contents

// contents says which keys a prefix has.
type contents struct {
	members  bool // a list of members, which format 1 did not have
	migrated bool // witness.MigratedKey
}

// readPrefixes lists the prefixes in the store.
func readPrefixes(ctx context.Context, e *embed.Etcd) (prefixes, error) {
	c := v3client.New(e.Server)
	defer func() { _ = c.Close() }()
	all, err := c.Get(ctx, "/solovip/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, fmt.Errorf("cannot list the witness's records: %w", err)
	}
	found := prefixes{}
	for _, kv := range all.Kvs {
		prefix := firstParts(string(kv.Key)) + "/"
		key, has := strings.TrimPrefix(string(kv.Key), prefix), found[prefix]
		found[prefix] = contents{members: has.members || key == witness.MembersKey, migrated: has.migrated || key == witness.MigratedKey}
	}
	return found, nil
}

// unmigrated reports whether the cluster had records of format 1, and had not begun without them.
func (p prefixes) unmigrated(c *Corner) bool {
	former, there := p[witness.Prefix(c.Cluster, "")]
	return there && !former.members && !p[c.Prefix].members
}

// open returns the corners that a certificate with the given common name can access from an address.
//
// A name that is no node's counts only from the address of a node: if it is that node's name with a domain, or if the cluster comes
// from format 1, which accepted each certificate of the authority. Until its records are migrated, such a cluster also has their corner:
// its nodes go on renewing there, and the first one that is upgraded moves them.
func (s *Server) open(name string, from netip.Addr) []*Corner {
	a := s.access.Load()
	open := a.open(name, from)
	if len(a.byName[name]) == 0 {
		for _, n := range a.byAddr[from] {
			if witness.HasDomain(name, n.name) || s.found.unmigrated(n.corner) || s.found[n.corner.Prefix].migrated {
				open = append(open, n.corner)
			}
		}
	}
	for _, c := range open {
		if s.found.unmigrated(c) {
			open = append(open, &Corner{Cluster: c.Cluster, Prefix: witness.Prefix(c.Cluster, "")})
		}
	}
	return open
}
