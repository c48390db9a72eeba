package config

import (
	"cmp"
	"slices"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp/holding"
)

// trackGroup is a track_group. Its instances are in FAULT while an address, route or rule of
// static_ipaddress, static_routes or static_rules that names the group is missing.
type trackGroup struct {
	name      syntax.Word
	instances []string
}

// readStatic reads the addresses, routes and rules that the host always has.
func (l *loader) readStatic(nodes []*syntax.Node) {
	static := &l.cfg.Static
	l.Each(nodes, "track_group", l.readTrackGroup)
	l.Each(nodes, "static_ipaddress", func(block *syntax.Node) {
		for _, n := range l.Good(block) {
			a, ok := l.readAddress(n)
			if !ok {
				continue
			}
			if a.Preferred > 0 {
				l.Advise(n.Words[0], "remove the option", "preferred_lft has no effect on a static address")
			}
			on := holding.Address{
				Prefix: a.Prefix, Interface: cmp.Or(a.Interface, l.cfg.Global.DefaultIface), Label: a.Label, Broadcast: a.Broadcast, Scope: a.Scope,
			}
			static.Addresses = append(static.Addresses, on)
			*static = static.Tracked(a.TrackGroup, on.String())
			l.placeStatic(a.Pos, on.Interface)
		}
	})
	l.Each(nodes, "static_routes", func(block *syntax.Node) {
		l.readRoutes(block, static)
		l.placeStatic(block.Pos(), static.Links()...)
	})
	l.Each(nodes, "static_rules", func(block *syntax.Node) {
		l.readRules(block, static)
		l.placeStatic(block.Pos(), static.Links()...)
	})
}

// placeStatic notes the place of the interfaces that have none yet.
func (l *loader) placeStatic(at Pos, links ...string) {
	if l.cfg.StaticPos == nil {
		l.cfg.StaticPos = make(map[string]Pos)
	}
	for _, name := range links {
		l.cfg.StaticPos[name] = cmp.Or(l.cfg.StaticPos[name], at)
	}
}

// knownGroup returns the name of a track_group. If the group does not exist, it adds a
// warning and returns an empty string.
func (l *loader) knownGroup(w syntax.Word) string {
	var names []string
	for _, g := range l.trackGroups {
		names = append(names, g.name.Text)
	}
	if slices.Contains(names, w.Text) {
		return w.Text
	}
	l.Warn(w, reading.DidYouMean(w.Text, names), "there is no track_group %s: this option is ignored", quote(w.Text))
	return ""
}

// readTrackGroup reads a track_group. Its instances may be on one line or on several.
func (l *loader) readTrackGroup(block *syntax.Node) {
	g := trackGroup{name: block.Args()[0]}
	var names []string
	for _, d := range l.drafts {
		names = append(names, d.Name)
	}
	for _, list := range l.Good(block) {
		for _, n := range l.Good(list) {
			for _, w := range n.Words {
				if !slices.Contains(names, w.Text) {
					l.Advise(w, reading.DidYouMean(w.Text, names), "there is no vrrp_instance %s: it is not added to the group", quote(w.Text))
					continue
				}
				g.instances = append(g.instances, w.Text)
			}
		}
	}
	l.trackGroups = append(l.trackGroups, g)
}

// finishStatic adds those groups to an instance that contain it and track something.
func (l *loader) finishStatic(d *draft) {
	d.ExtraLinks = d.Extras.Links()
	for _, g := range l.trackGroups {
		if slices.Contains(g.instances, d.Name) && len(l.cfg.Static.Groups[g.name.Text]) > 0 && !slices.Contains(d.TrackStatic, g.name.Text) {
			d.TrackStatic = append(d.TrackStatic, g.name.Text)
			d.ExtraLinks = append(d.ExtraLinks, l.cfg.Static.Group(g.name.Text).Links()...)
		}
	}
}
