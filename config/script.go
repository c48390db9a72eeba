package config

import (
	"cmp"
	"slices"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// maxScriptTime is the limit for intervals and timeouts of scripts, as in keepalived.
const maxScriptTime = 4294 * time.Second

// maxScriptWeight is the largest weight of a vrrp_script that keepalived uses, although it names 253 as the limit.
const maxScriptWeight = 1<<31 - 1

// readScript reads a vrrp_script. A script that cannot be run stays in the settings, but no instance tracks
// it: keepalived disables it, so that it never causes a failover.
func (l *loader) readScript(block *syntax.Node) {
	name := block.Args()[0]
	if _, defined := l.scripts[name.Text]; defined {
		l.Advise(name, "rename one of the two, or remove it", "vrrp_script %s is defined twice: the first one is used", quote(name.Text))
		return
	}
	s := Script{Name: name.Text, Interval: time.Second, Rise: 1, Fall: 1, Pos: name.Pos}
	usable := false
	var command *syntax.Node
	for _, n := range l.Good(block) {
		switch n.Keyword() {
		case "script":
			command = n
			s.Command, usable = l.scriptCommand(n)
		case "follows_leader":
			s.Leader = true
		case "user":
			var ok bool
			if s.User, ok = l.User(n.Args(), "keepalived removes the script, and no instance tracks it"); !ok {
				defer func() { l.scripts[s.Name] = false }()
			}
		default:
			l.scriptKeyword(&s, n)
		}
	}
	if s.Command.Text == "" && !slices.ContainsFunc(block.Children, func(n *syntax.Node) bool { return n.Keyword() == "script" }) {
		l.Warn(name, `add this line to the block: script "/path/to/program arguments"`,
			"vrrp_script %s has no script line: keepalived ignores the block", quote(name.Text))
	}
	s.Timeout = cmp.Or(s.Timeout, s.Interval)
	l.scripts[s.Name] = usable && l.Runnable(command, s.Command, s.User,
		"if solovip is started or reloaded now, it will skip this script, and the check will always count as passing") &&
		l.MayRun(command, s.Command, s.User, "the script is skipped, so the check always counts as passing")
	l.cfg.Scripts = append(l.cfg.Scripts, s)
}

// scriptKeyword reads the keywords of a vrrp_script that are numbers.
func (l *loader) scriptKeyword(s *Script, n *syntax.Node) {
	period := func(to *time.Duration) {
		w := n.Args()[0]
		d, ok := l.Seconds(Warning, n.Keyword(), w, 0, maxScriptTime, "it is ignored")
		if !ok {
			return
		}
		if d == 0 {
			l.Warn(w, "use a number of seconds greater than 0", "%s must be greater than 0: 1 is used", n.Keyword())
			d = time.Second
		}
		*to = d
	}
	count := func(to *int) {
		*to = 1
		if v, ok := l.Number(Warning, n.Keyword(), n.Args()[0], 1, 1<<31-1, "1 is used"); ok {
			*to = v
		}
	}
	switch n.Keyword() {
	case "interval":
		period(&s.Interval)
	case "timeout":
		period(&s.Timeout)
	case "rise":
		count(&s.Rise)
	case "fall":
		count(&s.Fall)
	case "weight":
		v, ok := l.Number(Warning, "weight", n.Args()[0], -maxScriptWeight, maxScriptWeight, "it is ignored")
		if !ok {
			return
		}
		if s.Weight = v; v < -253 || v > 253 {
			l.Warn(n.Args()[0], "use a number from -253 to 253",
				"weight %d exceeds the range of priorities: whenever the weight applies, the priority becomes 1 or 254", v)
		}
		if more := n.Args()[1:]; len(more) > 0 {
			if s.Reverse = more[0].Text == "reverse"; !s.Reverse {
				l.Warn(more[0], reading.DidYouMean(more[0].Text, []string{"reverse"}),
					"unknown option %s after the weight: it is ignored", quote(more[0].Text))
			}
		}
	}
}

// scriptCommand reads the command of a vrrp_script.
func (l *loader) scriptCommand(n *syntax.Node) (reading.Command, bool) {
	c, more, ok := l.Command(Warning, n)
	if !ok {
		return c, false
	}
	if len(more) > 0 {
		l.Advise(more[0], c.QuoteAll(n.Keyword()), "this word is not part of the command: %s is run without it, as in keepalived", c)
	}
	return c, true
}
