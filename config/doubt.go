package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// Start returns an error if no node may start with the configuration. With errors in keepalived's own blocks a node
// starts all the same, as keepalived does: one broken part must not take the healthy ones along. But such a
// configuration does not replace one that is in use: see Whole.
func (c *Config) Start() error {
	if c.Refusal == "" {
		return nil
	}
	return errors.New(c.Refusal)
}

// doubt finds out which instances the errors concern, and restrains them. Errors about virtual servers concern none.
// An error outside of these blocks may have cost any instance something, so it concerns all.
func (l *loader) doubt(nodes []*syntax.Node) {
	errs := l.Report.Errors()
	if len(errs) == 0 {
		return
	}
	l.cfg.Flaw = fmt.Sprintf("%v: %s", errs[0].Pos, errs[0].Text)
	if len(errs) > 1 {
		l.cfg.Flaw += fmt.Sprintf(" (the first of %d errors)", len(errs))
	}
	if last := errs[len(errs)-1]; last.Pos.IsZero() { // there are too many to tell what they concern
		l.refuse(errs[0])
		return
	}
	for _, f := range errs {
		all := concerned(nodes, f)
		if len(all) == 0 {
			l.refuse(f)
		}
		why := fmt.Sprintf("%v: %s", f.Pos, f.Text)
		for _, n := range all {
			switch {
			case !theirs(n):
				l.refuse(f)
			case strings.HasPrefix(n.Keyword(), "virtual_server"):
			case n.Keyword() == "vrrp_instance" && len(n.Args()) > 0:
				l.restrain(n.Args()[0].Text, why)
			default:
				for i := range l.cfg.Instances {
					l.cfg.Instances[i].restrain(why)
				}
			}
		}
	}
	for _, in := range l.cfg.Instances {
		if !in.complete() {
			l.cfg.LeftOut = append(l.cfg.LeftOut, in.Name)
		}
	}
	l.cfg.Instances = slices.DeleteFunc(l.cfg.Instances, func(in Instance) bool { return !in.complete() })
	if len(l.cfg.Instances)+len(l.cfg.Virtual.Servers) == 0 {
		l.refuse(errs[0])
	}
}

// concerned returns the outermost blocks that an error is about.
func concerned(nodes []*syntax.Node, f Finding) []*syntax.Node {
	var all, open []*syntax.Node
	for _, n := range nodes {
		beside := n.Pos().File == f.Pos.File && n.Pos().Line == f.Pos.Line // such as a byte order mark before it
		if within(f, n) || within(Finding{Pos: f.Of}, n) || beside || uses(n.Children, n.Pos().File, f.Pos) {
			all = append(all, n)
		}
		if n.Block && n.Close.IsZero() && n.Pos().File == f.Pos.File && before(n.Pos(), f.Pos) {
			open = []*syntax.Node{n} // the block without its } is the last one before the error
		}
	}
	if len(all) > 0 {
		return all
	}
	return open
}

// uses reports whether statements in a block of a file come from another place: from a file that is included in the block and has
// the position, or from a definition there.
func uses(nodes []*syntax.Node, file string, at Pos) bool {
	return slices.ContainsFunc(nodes, func(n *syntax.Node) bool {
		from := func(p Pos) bool { return p.File == at.File && (p.File != file || p.Line == at.Line) }
		return from(n.Pos()) || slices.ContainsFunc(n.Words, func(w syntax.Word) bool { return from(w.Pos) }) || uses(n.Children, file, at)
	})
}

// theirs reports whether a block is certainly keepalived's, and has none of solovip's own blocks in it. Without its cluster
// block, for example, a node would take claims without permission.
func theirs(n *syntax.Node) bool {
	_, root := find("root", n.Keyword())
	_, instance := find("vrrp_instance", n.Keyword())
	if slices.Contains(ours, n.Keyword()) {
		return false // such as `cluster` whose name and { are on the next line
	}
	known := root || instance || strings.HasPrefix(n.Keyword(), "vrrp_") || strings.HasPrefix(n.Keyword(), "virtual_server")
	return known && !hasOurs([]*syntax.Node{n})
}

// hasOurs reports whether one of solovip's own blocks is among the statements or inside them.
func hasOurs(nodes []*syntax.Node) bool {
	return slices.ContainsFunc(nodes, func(n *syntax.Node) bool {
		return slices.Contains(ours, n.Keyword()) && (n.Block || len(n.Args()) > 0) || hasOurs(n.Children)
	})
}

// refuse notes an error with which no node may start.
func (l *loader) refuse(f Finding) {
	if l.cfg.Refusal == "" {
		l.cfg.Refusal = fmt.Sprintf("%v: %s", f.Pos, f.Text)
	}
}

// restrain makes an instance and those in its sync group yield to every other node, because an address or a peer may be
// missing. In FAULT it would serve nothing, and if all nodes have the same file, nobody would. With its own priority it
// would be a second master: other nodes ignore adverts with another list of addresses. With the lowest priority it
// serves what it has, and lets go as soon as any other node sends an advert, whatever its addresses are.
func (l *loader) restrain(name, why string) {
	members := []string{name}
	if g := l.groupOf(name); g != nil {
		members = g.Instances
	}
	for i := range l.cfg.Instances {
		if in := &l.cfg.Instances[i]; slices.Contains(members, in.Name) {
			in.restrain(why)
		}
	}
}

func (in *Instance) restrain(why string) {
	if in.Doubt != "" {
		return
	}
	in.WasOwner = in.Priority == ownerPriority
	in.Doubt, in.State, in.Priority, in.NoPreempt, in.PreemptDelay = why, "BACKUP", 1, false, 0
	for _, tracks := range []*[]Track{&in.TrackScripts, &in.TrackIfaces, &in.TrackFiles, &in.TrackProcs, &in.TrackBFD} {
		*tracks = slices.DeleteFunc(*tracks, func(t Track) bool { return t.Weight != 0 }) // the priority stays
	}
}

// complete reports whether the instance has what no node can do without. keepalived ends, or drops the instance.
func (in *Instance) complete() bool {
	password := in.AuthPass != "" && in.Version == 2 && slices.ContainsFunc(in.Addresses, func(a Address) bool { return a.Prefix.Addr().Is6() })
	keyless := in.Signing != nil && in.Signing.Active == 0
	return !keyless && in.VRID != 0 && (in.Interface != "" || len(in.UnicastPeers) > 0) && in.Interface != loopback && !password
}
