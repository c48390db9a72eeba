package text

import (
	"fmt"
	"slices"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
)

// mostProblems is how many problems are shown, so that who holds what stays on the first screen.
const mostProblems = 8

// verdict writes how the cluster stands, and each problem with the command to type next. The worst problem comes first.
func (p *page) verdict(s status.Snapshot) {
	p.judge(s.Judgement, s.Node)
	p.clients(s, s.Claims)
	if s.Failover != nil && !p.onlyIsolation(s) && !contradicts(s.Failover, s.Judgement) {
		p.line("", failover(s))
		if p.verbose && slices.Contains(s.Failover.Unchecked, arbiter.CheckLink) {
			p.line("  link  ", "solovip can detect a dead network port only if the default router, "+
				"or a reference address from the fencing block, normally answers on that network")
		}
	}
	p.warnings(s.Judgement, s.Node)
	p.gap()
}

// onlyIsolation reports whether the page says that this node reaches no other member, and leaves out what follows from that.
func (p *page) onlyIsolation(s status.Snapshot) bool {
	hears := slices.ContainsFunc(s.Peers, func(peer status.Peer) bool { return peer.Heard })
	return !p.verbose && !hears && slices.ContainsFunc(s.Problems, isSecondary)
}

func isSecondary(p health.Problem) bool { return p.Secondary }

func (p *page) judge(j status.Judgement, here string) {
	if len(j.Problems) == 0 {
		p.line(strings.ToUpper(j.Verdict.String())+": ", j.Why)
	}
	p.problems(j.Problems, here)
}

// Verdict returns how a cluster stands, and each problem with the command to type next. here is the member on which the
// reader is.
func Verdict(j status.Judgement, here string, width int) string {
	p := newPage(width)
	p.judge(j, here)
	p.warnings(j, here)
	return p.out.String()
}

// problems writes the problems. here is the member on which the reader is.
func (p *page) problems(all []health.Problem, here string) {
	all = withoutCauses(all)
	if !p.verbose {
		all = slices.DeleteFunc(all, isSecondary)
	}
	all = counted(all)
	for i, one := range all {
		if i == mostProblems {
			p.line("", fmt.Sprintf("%d more problems: 'solovip status --json' lists them all", len(all)-i))
			return
		}
		p.problem(strings.ToUpper(one.Level.String()), one, here)
	}
}

// problem writes one problem and its remedy.
func (p *page) problem(label string, one health.Problem, here string) {
	const first, further = "  next  ", "        "
	p.line(label+": ", one.String())
	where := ""
	if one.Member != "" && one.Member != here {
		where = "on " + one.Member + ": "
	}
	steps := quote.Steps(one.Next)
	if len(steps) == 1 {
		p.line(first, where+steps[0])
		return
	}
	margin := first
	if where != "" && len(steps) > 0 {
		p.line(first, where)
		margin = further
	}
	for i, step := range steps {
		p.line(fmt.Sprintf("%s%d. ", margin, i+1), step)
		margin = further
	}
}

func (p *page) warnings(j status.Judgement, here string) {
	for _, one := range j.Warnings {
		p.problem("warning", one, here)
	}
}

// withoutCauses leaves out the problems that another one quotes as its cause.
func withoutCauses(all []health.Problem) (shown []health.Problem) {
	quoted := map[int]bool{}
	for _, one := range all {
		quoted[one.CauseIn(all)] = true
	}
	for i, one := range all {
		if !quoted[i] {
			shown = append(shown, one)
		}
	}
	return shown
}

// counted makes one problem of those that differ only in their claim, and in the remedy that names it.
func counted(all []health.Problem) (shown []health.Problem) {
	place := map[health.Problem]int{}
	folded := map[int]bool{}
	for _, one := range all {
		cause := health.Problem{Kind: one.Kind, Level: one.Level, Member: one.Member, About: one.About, Text: one.Text}
		i, known := place[cause]
		if !known || shown[i].Claim == one.Claim {
			place[cause] = len(shown)
			shown = append(shown, one)
			continue
		}
		shown[i].More += 1 + one.More
		if !folded[i] && one.Next != shown[i].Next {
			folded[i] = true
			shown[i].Next += "; do the same for the other resource groups"
		}
	}
	return shown
}
