package config

import (
	"slices"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/host/ocf"
)

// Stateful is what a guard block says because its service has data.
type Stateful struct {
	BeforeAddress         bool
	Promote, Demote, Role reading.Command // with Promote the service runs on every node, and is promoted on the holder
	StayOut               bool            // a node that another one has succeeded takes nothing until it is cleared
	Rejoin                reading.Command // clears it by succeeding
	Pacemaker             string          `json:",omitempty"` // a part of Pacemaker that its promotable agent needs; empty: none
}

// HasRoles reports whether the service runs on every node, and is promoted on the holder.
func (g Guard) HasRoles() bool { return len(g.Stateful.Promote.Args) > 0 || g.OCF.Promotable }

// The defaults of a guard with an OCF agent. An agent's actions take longer than a signal does, and some of them ask a cloud.
const (
	defaultOCFHealth  = 10 * time.Second
	defaultOCFTimeout = 20 * time.Second
	defaultOCFKill    = 10 * time.Second
)

// readStateful reads a keyword of Stateful or of an agent, and reports whether it was one.
func (l *loader) readStateful(g *Guard, n *syntax.Node, w syntax.Word) bool {
	s := &g.Stateful
	switch n.Keyword() {
	case "before_address":
		s.BeforeAddress = len(n.Args()) == 0 || l.onOff(n, w)
	case "stay_out":
		s.StayOut = len(n.Args()) == 0 || l.onOff(n, w)
	case "promotable":
		g.OCF.Promotable = len(n.Args()) == 0 || l.onOff(n, w)
	case "promote":
		s.Promote = l.guardCommand(n)
	case "demote":
		s.Demote = l.guardCommand(n)
	case "role":
		s.Role = l.guardCommand(n)
	case "rejoin":
		s.Rejoin = l.guardCommand(n)
	case "ocf":
		l.readOCF(&g.OCF, n, w)
	default:
		return false
	}
	return true
}

// readOCF reads the name of an OCF agent, and the block with its parameters.
func (l *loader) readOCF(a *ocf.Agent, block *syntax.Node, w syntax.Word) {
	named, ok := ocf.Named(w.Text)
	if !ok {
		l.Fail(w, "use the form PROVIDER:TYPE, as in heartbeat:Filesystem", "ocf %s is not the name of an OCF agent", quote(w.Text))
		return
	}
	a.Provider, a.Type = named.Provider, named.Type
	if err := l.opt.Program(a.Path(), ""); err != nil {
		l.Advise(w, "install the package resource-agents on the nodes", "the OCF agent %s cannot be run: %v", a.Path(), err)
	}
	for _, n := range l.Good(block) {
		switch name, args := n.Head(), n.Args(); {
		case !ocf.IsParameter(name.Text):
			l.Fail(name, "use the form NAME VALUE, with a space between the two", "%s is not the name of a parameter", quote(name.Text))
		case len(args) != 1:
			l.Fail(name, "put each parameter on a line of its own, and put a value with spaces in double quotes",
				"the parameter %s must have exactly one value", name.Text)
		case slices.ContainsFunc(a.Parameters, func(p ocf.Parameter) bool { return p.Name == name.Text }):
			l.Fail(name, "remove one of the two", "%s is given twice", name.Text)
		default:
			a.Parameters = append(a.Parameters, ocf.Parameter{Name: name.Text, Value: args[0].Text})
		}
	}
}

// statefulComplete checks that these keywords of a guard go together. has reports whether its block has a keyword.
func (l *loader) statefulComplete(name syntax.Word, g Guard, has func(keyword string) bool) {
	byCommands := has("promote") || has("demote") || has("role")
	s, guard := g.Stateful, quote(g.Name)
	switch {
	case has("ocf") && byCommands:
		l.Fail(name, "replace these commands with the keyword promotable, so that the agent promotes and demotes the service",
			"guard %s has both an ocf agent and its own promote, demote or role commands", guard)
	case g.OCF.Promotable && !has("ocf"):
		l.Fail(name, `replace promotable with the lines promote "COMMAND" and role "COMMAND"`,
			"guard %s is promotable, but has no ocf agent", guard)
	case byCommands && (!has("promote") || !has("role")):
		l.Fail(name, `give the guard both promote "COMMAND" and role "COMMAND"`,
			"guard %s has only some of the commands needed to promote its service", guard)
	case has("rejoin") && !s.StayOut:
		l.Fail(name, "add stay_out to the guard", "guard %s has a rejoin command, which is never run without stay_out", guard)
	case g.Always && (g.HasRoles() || s.BeforeAddress || s.StayOut):
		l.Fail(name, "remove run_on always; a service that is promoted on the holder runs on every node anyway",
			"guard %s cannot combine run_on always with promote, promotable, before_address or stay_out, "+
				"which need a service that follows the VIP", guard)
	case g.MayOverlap && (g.HasRoles() || s.StayOut):
		l.Fail(name, "remove may_overlap",
			"guard %s combines may_overlap with promote, promotable or stay_out, which would allow two primaries at once", guard)
	}
}

// crossStateful checks the guards of each claim against each other, and against the mode.
func (l *loader) crossStateful() {
	for i, g := range l.cfg.Guards {
		word := syntax.Word{Text: g.Name, Pos: g.Pos, Width: len(g.Name)}
		if (g.HasRoles() || g.Stateful.StayOut) && !l.cfg.Permits() {
			l.Fail(word, "add a witness on a third host: see docs/reference/modes.md",
				"guard %s uses promote, promotable or stay_out, which require mode lease or mode quorum", quote(g.Name))
		}
		if g.OCF.Promotable {
			l.cfg.Guards[i].Stateful.Pacemaker = ocf.PacemakerPart(g.OCF.Path())
		}
		if part := l.cfg.Guards[i].Stateful.Pacemaker; part != "" {
			l.Advise(word,
				"use promote and role commands of your own, or make the VIP follow the service's own failover: see docs/tasks/data.md",
				"the OCF agent of guard %s needs Pacemaker's %s, which solovip does not provide, so a replica may be missing data. "+
					"The status will therefore never be OK, and a backup is promoted only after you run `solovip guard clear`",
				quote(g.Name), part)
		}
		second := func(o Guard) bool { return o.Protects == g.Protects && o.Stateful.StayOut }
		if g.Stateful.StayOut && slices.ContainsFunc(l.cfg.Guards[:i], second) {
			l.Fail(word, "keep stay_out in only one guard: it applies to the whole resource group",
				"guard %s is the second guard of %s that has stay_out", quote(g.Name), g.Protects)
		}
	}
}
