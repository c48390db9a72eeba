package virtual

import (
	"cmp"
	"fmt"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// BrokenCheck stands for a checker that could not be built. A node starts in spite of errors, and a real server without its checker
// would count as healthy. This check never succeeds.
type BrokenCheck struct {
	Name string // the keyword of the block, as it is written
	Why  string // the place, and what is wrong there
	// Ignored means that there is only a warning, and that keepalived goes on without the checker: it is unknown, or its program may not
	// be run. As with a program that is missing, the check has no result. Otherwise it fails.
	Ignored bool
}

// Keyword returns the name of the block that could not be read.
func (c BrokenCheck) Keyword() string { return c.Name }

// String returns the reason for people.
func (c BrokenCheck) String() string { return c.Name + " cannot be used: " + c.Why }

func (BrokenCheck) check() {}

// seeCheck is the reason of a BrokenCheck whose finding is not at hand.
const seeCheck = ": run `solovip config check` to see why"

// brokenChecker returns the checker that stands for a block with an error.
func (l *loader) brokenChecker(block *syntax.Node) []Checker {
	why := cmp.Or(l.errorIn(block), block.Pos().String()+seeCheck)
	return []Checker{{Check: BrokenCheck{Name: block.Keyword(), Why: why}, Alpha: true, Pos: block.Pos()}}
}

// lostCheckers returns a checker for each one of a real server that is not read at all, such as LDAP_GET.
func (l *loader) lostCheckers(server *syntax.Node, outer inherited) (all []Checker) {
	for _, n := range server.Children {
		switch {
		case !l.Bad[n] || !isChecker(n):
		case l.errorIn(n) != "":
			all = append(all, l.brokenChecker(n)...)
		default:
			check := BrokenCheck{Name: n.Keyword(), Why: n.Pos().String() + seeCheck, Ignored: true}
			all = append(all, Checker{Check: check, Alpha: reading.First(outer.alpha, nil, false), Pos: n.Pos()})
		}
	}
	return all
}

// errorIn returns the first error in the lines of a statement and its block; empty: there is none.
func (l *loader) errorIn(n *syntax.Node) string {
	l.errorLines.update(l.Report.Findings)
	begin := n.Pos()
	first := len(l.Report.Findings)
	for line := begin.Line; line <= max(begin.Line, n.Close.Line); line++ {
		i, found := l.errorLines.first[syntax.Pos{File: begin.File, Line: line}]
		if found {
			first = min(first, i)
		}
	}
	if first < len(l.Report.Findings) {
		f := l.Report.Findings[first]
		return fmt.Sprintf("%v: %s", f.Pos, f.Text)
	}
	return ""
}

// errorLines is an index of a report's errors. A template can put its mistake into each of many thousand checks.
type errorLines struct {
	first map[syntax.Pos]int // by file and line: the index of the first error
	seen  int                // number of findings
}

// update adds the findings that are new.
func (e *errorLines) update(findings []syntax.Finding) {
	if e.first == nil {
		e.first = make(map[syntax.Pos]int)
	}
	for ; e.seen < len(findings); e.seen++ {
		f := findings[e.seen]
		line := syntax.Pos{File: f.Pos.File, Line: f.Pos.Line}
		_, known := e.first[line]
		isFirstError := f.Severity == syntax.Error && !known
		if isFirstError {
			e.first[line] = e.seen
		}
	}
}
