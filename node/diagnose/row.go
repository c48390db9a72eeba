package diagnose

import (
	"strconv"
	"strings"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/text/shellword"
)

// This file has the template from which every problem in the status is made. A rule picks a Row, mostly from table.go, and fills in whom it
// concerns and the details.

// Row is the template of a problem: its kind, its severity, its text, and the remedy (next). In both strings {member}, {claim} and {about}
// stand for the subject, and {1}, {2}, ... for details.
//
// Operators paste remedies into a shell, so the subject is quoted there. A detail is quoted if it is written as {word 1}, and {pattern 1}
// makes it a pattern for journalctl --grep.
type Row struct {
	kind       health.Kind
	level      health.Verdict
	text, next string
}

// subject is what a problem concerns: the Member, Claim and About of a health.Problem.
type subject struct{ member, claim, about string }

// of returns the row's problem, with its sentences filled in.
func (r Row) of(s subject, details ...string) health.Problem {
	text := []string{"{member}", s.member, "{claim}", s.claim, "{about}", s.about}
	next := []string{"{member}", shellword.Quote(s.member), "{claim}", shellword.Quote(s.claim), "{about}", shellword.Quote(s.about)}
	for i, d := range details {
		n := strconv.Itoa(i+1) + "}"
		text = append(text, "{"+n, d)
		next = append(next, "{"+n, d, "{word "+n, shellword.Quote(d), "{pattern "+n, shellword.Pattern(d))
	}
	return health.Problem{
		Kind: r.kind, Level: r.level, Member: s.member, Claim: s.claim, About: s.about,
		Text: strings.NewReplacer(text...).Replace(r.text), Next: strings.NewReplacer(next...).Replace(r.next),
	}
}

// remedy returns the row with another remedy.
func (r Row) remedy(next string) Row { return Row{r.kind, r.level, r.text, next} }

// at returns the row with another level.
func (r Row) at(level health.Verdict) Row { return Row{r.kind, level, r.text, r.next} }

// problems is a list of problems in the order in which rules have found them.
type problems []health.Problem

func (all *problems) add(r Row, s subject, details ...string) {
	*all = append(*all, r.of(s, details...))
}

// IfOff returns the condition that must precede the advice to force a takeover, as in "only if lb01 is powered off".
func IfOff(names []string) string {
	switch len(names) {
	case 0:
		return "only if all others are powered off"
	case 1:
		return "only if " + names[0] + " is powered off"
	}
	return "only if " + strings.Join(names, " and ") + " are powered off"
}
