package config

import (
	"cmp"
	"slices"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/text/nearest"
)

// IdleCheck is a script or process that the file tracks, but whose failure would do nothing.
type IdleCheck struct {
	Kind   string // "script" or "process"
	Name   string
	Pos    Pos
	Why    string // goes on after the name, as in "is not defined"
	Remedy string
}

// Advisory reports whether advisory_checks names a script or process.
func (c *Config) Advisory(check string) bool {
	return c.Cluster != nil && slices.Contains(c.Cluster.AdvisoryChecks, check)
}

// The blocks that define checks.
const (
	scriptBlock  = "vrrp_script"
	processBlock = "vrrp_track_process"
)

// dropCode says why an entry of a tracking list has no effect.
type dropCode uint8

const (
	dropUndefined dropCode = iota
	dropLate
	dropDisabled
	dropWeighted
	dropUnread
)

func (c dropCode) inWords() (why, remedy string) {
	switch c {
	case dropUndefined:
		return "is tracked, but not defined", "correct the name, or add the missing definition"
	case dropLate:
		return "is defined below the block that tracks it", "move the definition above the block that tracks it"
	case dropDisabled:
		return "is disabled until the next reload", "fix the script"
	case dropWeighted:
		return "has a weight, which cannot change this instance's priority", "track it without a weight"
	case dropUnread:
	}
	return "is tracked by a line that is ignored", "correct the tracking line or the block around it"
}

// droppedCheck is an entry that an instance has lost.
type droppedCheck struct {
	instance, block, name string
	at                    Pos
	code                  dropCode
}

// droppedChecks collects the findings that cost a check, and the names that accept them.
type droppedChecks struct {
	all      []droppedCheck
	advisory []syntax.Word
}

// add notes a dropped entry. block is the keyword that defines its tracker.
func (d *droppedChecks) add(instance, block, name string, at Pos, code dropCode) {
	if block == scriptBlock || block == processBlock {
		d.all = append(d.all, droppedCheck{instance, block, name, at, code})
	}
}

// forget is for a check that a guard replaces.
func (d *droppedChecks) forget(instance, name string) {
	d.all = slices.DeleteFunc(d.all, func(c droppedCheck) bool { return c.instance == instance && c.name == name })
}

// findUnread adds the entries that never came as far as their instance: the line is malformed, or its list is mistyped or misplaced.
// It also adds those again that have a better code already. The first one counts.
func (d *droppedChecks) findUnread(cfg *Config, nodes []*syntax.Node) {
	type named struct{ keyword, name string }
	blocks := map[named][]*syntax.Node{}
	for _, n := range slices.Backward(nodes) {
		if len(n.Words) > 1 {
			blocks[named{n.Keyword(), n.Args()[0].Text}] = n.Children
		}
	}
	ofGroup := map[string][]*syntax.Node{}
	for _, g := range cfg.SyncGroups {
		for _, name := range g.Instances {
			ofGroup[name] = blocks[named{"vrrp_sync_group", g.Name}]
		}
	}
	var anywhere []Track
	for _, in := range cfg.Instances {
		kept := slices.Concat(in.TrackScripts, in.TrackProcs)
		d.addUnread(in.Name, slices.Concat(blocks[named{"vrrp_instance", in.Name}], ofGroup[in.Name]), kept)
		anywhere = append(anywhere, kept...)
	}
	d.addUnread("", nodes, anywhere)
}

func (d *droppedChecks) addUnread(instance string, statements []*syntax.Node, kept []Track) {
	for _, list := range statements {
		block := checksIn(list)
		if block == "" {
			continue
		}
		for _, w := range entryNames(list) {
			if !slices.ContainsFunc(kept, func(t Track) bool { return t.Name == w.Text }) {
				d.add(instance, block, w.Text, w.Pos, dropUnread)
			}
		}
	}
}

// checksIn returns the keyword that defines the checks which a statement is meant to list; empty: it is no such list.
func checksIn(n *syntax.Node) string {
	if len(n.Words) == 0 || (n.Block && len(n.Words) > 1) { // a block with a name defines something
		return ""
	}
	keyword := n.Keyword()
	if _, known := find("vrrp_instance", keyword); !known {
		keyword = nearest.Word(keyword, []string{"track_script", "track_process", scriptBlock, processBlock})
	}
	switch keyword {
	case "track_script":
		return scriptBlock
	case "track_process":
		return processBlock
	}
	return ""
}

// entryNames returns the names in a tracking list, even if it lacks its braces.
func entryNames(list *syntax.Node) (names []syntax.Word) {
	if args := list.Args(); len(args) > 0 {
		return args[:1]
	}
	for _, entry := range list.Children {
		if len(entry.Words) > 0 && !commentSign(entry.Keyword()) {
			names = append(names, entry.Head())
		}
	}
	return names
}

// readAdvisory reads advisory_checks NAME...
func (d *droppedChecks) readAdvisory(c *Cluster, n *syntax.Node) {
	for _, w := range n.Args() {
		c.AdvisoryChecks = append(c.AdvisoryChecks, w.Text)
		d.advisory = append(d.advisory, w)
	}
}

// finish sets the IdleChecks.
func (d *droppedChecks) finish(r *reading.Reader, cfg *Config) {
	if len(cfg.Instances) == 0 {
		return // a witness may have the nodes' cluster block without their checks
	}
	seen := map[IdleCheck]bool{}
	for _, c := range d.all {
		idle := IdleCheck{Kind: "script", Name: c.name}
		if c.block == processBlock {
			idle.Kind = "process"
		}
		if seen[idle] || cfg.Advisory(c.name) {
			continue
		}
		seen[idle] = true
		idle.Pos = c.at
		idle.Why, idle.Remedy = c.code.inWords()
		cfg.IdleChecks = append(cfg.IdleChecks, idle)
	}
	d.checkAdvisory(r, cfg)
}

// checkAdvisory warns of the names in advisory_checks that match nothing.
func (d *droppedChecks) checkAdvisory(r *reading.Reader, cfg *Config) {
	var names []string
	for _, s := range cfg.Scripts {
		names = append(names, s.Name)
	}
	for _, p := range cfg.TrackProcesses {
		names = append(names, p.Name)
	}
	for _, c := range d.all {
		names = append(names, c.name)
	}
	for _, w := range d.advisory {
		if !slices.Contains(names, w.Text) {
			remedy := cmp.Or(reading.DidYouMean(w.Text, names), "correct the name, or remove it")
			r.Advise(w, remedy, "there is no vrrp_script or vrrp_track_process named %s: the name is ignored", quote(w.Text))
		}
	}
}
