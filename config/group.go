package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// groupDraft is a sync group together with its words in the file, for findings.
type groupDraft struct {
	SyncGroup
	name       syntax.Word
	members    []syntax.Word
	priorities *bool // notify_priority_changes of the members; nil: not given
	weighted   bool  // sync_group_tracking_weight
	tracks     tracks
}

// readGroup reads a vrrp_sync_group. Its members may be on one line or on several.
func (l *loader) readGroup(block *syntax.Node) {
	g := groupDraft{name: block.Args()[0]}
	g.Name, g.Pos = g.name.Text, g.name.Pos
	g.Notify.Mail = reading.First(l.alerts.vrrp, l.alerts.all, false)
	if slices.ContainsFunc(l.groups, func(o groupDraft) bool { return o.Name == g.Name }) {
		l.Warn(g.name, "rename one of the two, or remove it", "vrrp_sync_group %s is defined twice: the second one is ignored", quote(g.Name))
		return
	}
	for _, n := range l.Good(block) {
		switch n.Keyword() {
		case "group":
			for _, c := range l.Good(n) {
				g.members = append(g.members, c.Words...)
			}
		case "notify_priority_changes":
			if on, ok := l.Boolean(n); ok {
				g.priorities = &on
			}
		case "sync_group_tracking_weight":
			g.weighted = true
		default:
			if !l.readTracks(&g.tracks, n) {
				l.readHooks(&g.Notify, n)
			}
		}
	}
	var names []string
	for _, d := range l.drafts {
		names = append(names, d.Name)
	}
	taken := make(map[string][]string) // by the group that has them already
	for _, m := range g.members {
		switch other := l.groupOf(m.Text); {
		case !slices.Contains(names, m.Text):
			l.Warn(m, reading.DidYouMean(m.Text, names), "there is no vrrp_instance %s: it is not added to the group", quote(m.Text))
		case slices.Contains(g.Instances, m.Text):
			l.Warn(m, "remove one of the two", "%s is in the group twice", quote(m.Text))
		case other != nil:
			taken[other.Name] = append(taken[other.Name], quote(m.Text))
		default:
			g.Instances = append(g.Instances, m.Text)
		}
	}
	for _, other := range slices.Sorted(maps.Keys(taken)) {
		l.Warn(g.name, "list each instance in only one sync group",
			"these instances are already in the group %s, so they are not added to %s: %s", quote(other), quote(g.Name),
			strings.Join(taken[other], ", "))
	}
	if len(g.Instances) == 0 {
		if len(g.members) == 0 && len(l.Good(block)) == len(block.Children) { // else the reason was already reported
			l.Warn(g.name, "list the instances that fail over together in group { ... }",
				"vrrp_sync_group %s has no instances: the group is ignored", quote(g.Name))
		}
		return
	}
	l.groups = append(l.groups, g)
	l.cfg.SyncGroups = append(l.cfg.SyncGroups, g.SyncGroup)
}

// groupOf returns the sync group of an instance, or nil.
func (l *loader) groupOf(instance string) *groupDraft {
	for i := range l.groups {
		if slices.Contains(l.groups[i].Instances, instance) {
			return &l.groups[i]
		}
	}
	return nil
}
