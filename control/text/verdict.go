package text

import (
	"fmt"
	"strings"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/status"
)

// mostProblems is how many problems are shown, so that who holds what stays on the first screen.
const mostProblems = 8

// verdict writes how the cluster stands, and each problem with the command to type next. The worst problem comes first.
func (p *page) verdict(s status.Snapshot) {
	if p.judge(s.Judgement, s.Node); s.Failover != nil {
		p.line("", s.Failover.String())
	}
	p.gap()
}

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
	return p.out.String()
}

// problems writes the problems. here is the member on which the reader is.
func (p *page) problems(all []health.Problem, here string) {
	all = withoutCauses(all)
	for i, one := range all {
		if i == mostProblems {
			p.line("", fmt.Sprintf("%d more problems: 'solovip status --json' has all", len(all)-i))
			return
		}
		p.line(strings.ToUpper(one.Level.String())+": ", one.String())
		next := one.Next
		if next != "" && one.Member != "" && one.Member != here {
			next = "on " + one.Member + ": " + next
		}
		if next != "" {
			p.line("  next  ", next)
		}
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
