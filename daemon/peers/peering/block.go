package peering

import (
	"context"
	"os"
	"slices"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/daemon/settings"
	"github.com/solovip/solovip/internal/disk/durable"
	"github.com/solovip/solovip/node"
)

// KeepBlock updates the cluster block on disk, in the background, so that it lists the nodes that the members have agreed on. It does so
// only if solovip maintains that block (config.Cluster.Kept), and this node is one of those members. Afterwards it sends the members on the
// channel Written, and the loop passes them to [Cluster.Follow].
func (p *Cluster) KeepBlock() {
	s := p.claims.Settings()
	if c := s.Config.Cluster; p.roster == nil || c == nil || !c.Kept {
		return
	}
	agreed, self := p.roster.Agreed(), arbiter.Member{Name: s.Self.Name, Address: s.Self.Addr}
	if agreed.Epoch == 0 || agreed.Mode != s.Node.Mode || !slices.Contains(agreed.List, self) {
		return
	}
	p.bg.Lanes.Run("cluster block", func(ctx context.Context) {
		written, err := writeNodes(p.opt, agreed)
		if err != nil {
			p.bg.Log.Warn("the cluster's members have changed, but the configuration file cannot be updated: "+
				"edit its cluster block by hand so that it lists these members", "members", agreed.String(), "err", err)
		}
		if written {
			background.Send(ctx, p.Written, agreed)
		}
	})
}

// writeNodes writes the agreed nodes into the cluster block on disk. It reports whether the block lists exactly the agreed members
// afterwards. That may not be so if, for example, somebody has edited the block.
func writeNodes(opt member.Options, agreed arbiter.Members) (bool, error) {
	cfg, _ := config.Load(opt.File, config.Options{ConfigID: opt.ConfigID, Keepalived: opt.Keepalived})
	c := cfg.Cluster
	if c == nil || !c.Kept {
		return false, nil
	}
	var nodes []config.Member
	for _, m := range agreed.List {
		if !m.Witness {
			nodes = append(nodes, config.Member{Name: m.Name, Addr: m.Address})
		}
	}
	same := func(a, b config.Member) bool { return a.Name == b.Name && a.Addr == b.Addr }
	if !slices.EqualFunc(nodes, c.Nodes, same) {
		// The file keeps its permissions, because an operator may have written secrets into it.
		info, err := os.Stat(c.Pos.File)
		if err != nil {
			return false, err
		}
		text, err := os.ReadFile(c.Pos.File)
		if err == nil {
			err = durable.WriteFile(c.Pos.File, c.WithNodes(text, nodes, agreed.Mode == arbiter.ModeQuorum), info.Mode().Perm())
		}
		if err != nil {
			return false, err
		}
	}
	c.Nodes = nodes
	return settings.Members(c, agreed.Mode).Same(agreed), nil
}

// Follow tells the node that the cluster block on disk now lists the agreed members. It does nothing if the members have changed again in
// the meantime.
func (p *Cluster) Follow(agreed arbiter.Members, post func(node.Event)) {
	set := &p.claims.Settings().Node
	next := arbiter.NewMembers(agreed.Mode, agreed.List)
	if agreed.Epoch != p.roster.Agreed().Epoch || next.Same(set.Members) {
		return
	}
	set.Members = next
	post(node.MembersWritten{Members: next})
}
