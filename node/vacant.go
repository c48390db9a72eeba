package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/fencing"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/permission"
	"github.com/solovip/solovip/status"
)

// settlingFor is how long after its start a node may not have heard yet who holds what.
const settlingFor = 2 * time.Second

// only reports whether no other node that takes part has the claim, although there are some.
func (v view) only(claim string) bool {
	others := false
	for _, name := range v.n.peers.nodes {
		if p := v.n.peers.by[name]; v.takesPart(p) {
			if _, known := p.report.Claim(claim); known {
				return false
			}
			others = true
		}
	}
	return others
}

// unheld names the claims that nobody holds: those that only this node has, of which it has to tell the others, or all the rest. told
// has the other problems, one of which may be the reason.
func (v view) unheld(only bool, told []health.Problem) []health.Problem {
	if v.n.keeper.Excluded() != "" && v.n.keeper.Needed() && len(v.otherMode()) == 0 {
		return nil // the others do not tell this node who holds
	}
	var vacant []sight
	for _, c := range v.n.inOrder() {
		if c.is(Held) || hearing(v.now, c.instances) != nil || only != v.only(c.cfg.Name) {
			continue
		}
		if holder, _ := c.at(v.now).holder(); holder == "" {
			vacant = append(vacant, c.at(v.now))
		}
	}
	var all []health.Problem
	bare := "nobody is known to hold it"
	for _, s := range vacant {
		name := s.cfg.Name
		if len(vacant) > 1 {
			name = "CLAIM" // the same for all, so that they are told as one
		}
		why, next := vacancy(s, told, name)
		p := health.Problem{Kind: health.NoHolder, Level: health.Down, Claim: s.cfg.Name, Text: bare, Next: next}
		if v.now.Sub(v.n.started) < settlingFor {
			p.Level, p.Text, p.Next = health.Degraded, "this node has just started, and does not know yet who holds it", watch
		} else if why != "" {
			p.Text += ": " + why
		}
		if v.alone() {
			p.Text += ", but this node hears no other member"
			p.Next = "solovip status, on another member; " + p.Next
		}
		all = append(all, p)
	}
	if slices.ContainsFunc(all, func(p health.Problem) bool { return p.Text != all[0].Text || p.Next != all[0].Next }) {
		for i := range all { // a thousand claims with a name of their own in each reason would be a thousand lines
			all[i].Text, all[i].Next = bare, "solovip fence why "+all[0].Claim
		}
	}
	return all
}

// waits is in each reason that ends by itself after a time.
const waits = "wait another"

// watch is what to do about something that ends by itself.
const watch = "solovip status --watch: it should end by itself within seconds"

// vacancy says why nobody takes the claim, as far as another problem is the reason, and what to do about it. It calls the claim by that
// name.
func vacancy(s sight, told []health.Problem, name string) (why, next string) {
	release, mixed := status.OtherRelease(told)
	if rescuable(s) && !mixed {
		return "", fmt.Sprintf("if %s off: solovip take %s", together(s.n.peers.unheard(s.now, s.n.keeper.Fresh())), name)
	}
	barred := s.barred()
	able := barred == "" || s.n.cfg.Mode.Consults() && s.elsewhere() && len(s.n.keeper.AgreedBefore().List) == 0
	if !able {
		if p, found := status.Hinders(told, s.n.cfg.Name, s.cfg.Name); found {
			return p.Member + ": " + p.Text, p.Next
		}
	}
	if mixed {
		return release.Member + ": " + release.Text, "on " + release.Member + ": " + release.Next
	}
	for _, p := range (view{s.n, s.now}).otherMode() {
		if p.Member != s.n.cfg.Name { // it refuses its promise
			return p.Member + ": " + p.Text, "on " + p.Member + ": " + p.Next
		}
	}
	switch needs := s.needs(); {
	case strings.Contains(needs, "`"): // it names a command
		return "", strings.ReplaceAll(needs, "`", "")
	case strings.Contains(barred, waits):
		return barred, watch
	case able:
		return "", watch
	}
	return "", "solovip fence why " + name
}

// rescuable reports whether `solovip take` would have this node take the claim, and nothing else would: all who could give it permission
// are silent.
func rescuable(s sight) bool {
	if holder, _ := s.holder(); holder != "" || !s.is(Idle) || !s.orphaned() && !s.isolated() {
		return false
	}
	f, why := s.n.fencings.open[s.cfg.Name], s.unable()
	station, _ := s.link.Stands(s.now)
	banned := f != nil && f.record.Result == fencing.Done && why == s.n.fencings.bans(s.cfg.Name)
	return (why == "" || banned) && station != arbiter.Yes && s.n.keeper.Stranger(s.now) == "" && runsOtherRelease(view{s.n, s.now}) == nil
}

// isolated reports whether this node takes nothing because of on_isolation hold: it hears nothing of another node.
func (s sight) isolated() bool {
	return s.n.cfg.Mode.ByEvidence() && s.n.cfg.Isolation == arbiter.IsolationHold &&
		s.verdict.Do == arbiter.Refuse && s.verdict.Peer == "" && len(s.n.peers.unheard(s.now, s.n.keeper.Fresh())) > 0
}

// otherMode names the members whose files set another mode than the members have agreed on. They hold and promise nothing.
func (v view) otherMode() []health.Problem {
	agreed, _ := v.n.keeper.Members()
	if !v.n.keeper.Needed() {
		return nil
	}
	follows := v.n.cfg.Mode == agreed.Mode // a balancer can still serve
	modes := map[string]arbiter.Mode{v.n.cfg.Name: v.n.cfg.Mode}
	for name, p := range v.n.peers.by {
		if v.takesPart(p) && p.report.Mode.Permits() && p.report.Epoch <= agreed.Epoch {
			modes[name] = p.report.Mode
			follows = follows || !p.witness && p.report.Mode == agreed.Mode
		}
	}
	var all []health.Problem
	for _, name := range slices.Concat([]string{v.n.cfg.Name}, v.n.peers.nodes, v.n.peers.witnesses) {
		if p := v.n.peers.by[name]; p != nil && v.takesPart(p) {
			all = append(all, strayed(p)...)
		}
		mode, known := modes[name]
		if !known || mode == agreed.Mode {
			continue
		}
		unit := "solovip"
		if slices.Contains(v.n.peers.witnesses, name) {
			unit += "-witness"
		}
		is := health.Problem{
			Kind: health.Members, Level: health.Degraded, Member: name, Text: fmt.Sprintf("its file sets mode %v, and the members have agreed on %v", mode, agreed.Mode),
			Next: permission.ModeBack(agreed.Mode, mode) + ", then: systemctl restart " + unit,
		}
		if !follows && unit == "solovip" {
			is.Next = "systemctl stop solovip, on all other balancers; then here: solovip member reset"
		}
		all = append(all, is)
	}
	return all
}

// strayed returns what a peer says of itself if its file sets a mode without permission although the members have agreed on one with it:
// it takes nothing. Others in such a mode can hold at any time: see modes.
func strayed(p *peer) (all []health.Problem) {
	for _, is := range p.report.Problems {
		if !p.report.Mode.Permits() && is.Kind == health.Members && is.Member == p.name {
			all = append(all, is)
		}
	}
	return all
}
