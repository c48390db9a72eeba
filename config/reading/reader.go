package reading

import (
	"fmt"
	"slices"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/text/nearest"
)

// Host looks up what a configuration names on the host.
type Host struct {
	// Program returns an error if a program cannot be run by a "user[:group]"; empty: the user of this process. A name without
	// a slash is searched for in PATH.
	Program func(name, user string) error
	// User reports whether the user is root, or returns an error if the user or group does not exist. group may be empty.
	User func(name, group string) (root bool, err error)
	// Safe returns an error if other users than root could change what a command runs.
	Safe func(args []string) error
	// InterfaceName returns the name of the interface that has this altname, and any other name as it is. It may be nil.
	InterfaceName func(name string) string
}

// Reader reads the values of statements, and adds a finding to Report for each value that is wrong.
type Reader struct {
	Report  *syntax.Report
	Bad     map[*syntax.Node]bool // statements with errors, which are not read
	Through map[*syntax.Node]bool // blocks whose content is read as part of the surrounding block

	host  Host
	rules scriptRules
}

// New returns a reader that adds its findings to a report.
func New(report *syntax.Report, host Host) *Reader {
	return &Reader{Report: report, Bad: make(map[*syntax.Node]bool), Through: make(map[*syntax.Node]bool), host: host}
}

// InterfaceName returns the name of the interface that the configuration calls so, which may be an altname.
func (r *Reader) InterfaceName(written string) string {
	if r.host.InterfaceName == nil {
		return written
	}
	return r.host.InterfaceName(written)
}

// Each calls f for every statement with that keyword that has no errors.
func (r *Reader) Each(nodes []*syntax.Node, keyword string, f func(*syntax.Node)) {
	for _, n := range r.Usable(nodes) {
		if n.Keyword() == keyword {
			f(n)
		}
	}
}

// Good returns the statements of a block that have no errors.
func (r *Reader) Good(n *syntax.Node) []*syntax.Node { return r.Usable(n.Children) }

// Usable returns the statements that have no errors. Blocks in r.Through are replaced by their content.
// The caller must not change the result, which may be nodes itself.
func (r *Reader) Usable(nodes []*syntax.Node) []*syntax.Node {
	if len(r.Bad)+len(r.Through) == 0 || !slices.ContainsFunc(nodes, func(n *syntax.Node) bool { return r.Bad[n] || r.Through[n] }) {
		return nodes
	}
	var out []*syntax.Node
	for _, n := range nodes {
		if !r.Bad[n] {
			out = append(out, n)
		}
		if r.Through[n] {
			out = append(out, r.Usable(n.Children)...)
		}
	}
	return out
}

// AnyBad reports whether the block has one of the keywords with an error. A finding that the keyword is
// missing would then be wrong.
func (r *Reader) AnyBad(block *syntax.Node, keywords ...string) bool {
	return slices.ContainsFunc(block.Children, func(n *syntax.Node) bool {
		return r.Bad[n] && nearest.Word(n.Keyword(), keywords) != ""
	})
}

// Add adds a finding about a word.
func (r *Reader) Add(sev syntax.Severity, w syntax.Word, remedy, format string, args ...any) {
	r.add(false, sev, w, remedy, format, args...)
}

func (r *Reader) add(mistake bool, sev syntax.Severity, w syntax.Word, remedy, format string, args ...any) {
	r.Report.Add(syntax.Finding{
		Pos: w.Pos, Via: w.Via, Width: w.Width, Severity: sev, Remedy: remedy, Mistake: mistake,
		Text: fmt.Sprintf(format, args...),
	})
}

// Mistake is Add for what keepalived's own test objects to as well.
func (r *Reader) Mistake(sev syntax.Severity, w syntax.Word, remedy, format string, args ...any) {
	r.add(true, sev, w, remedy, format, args...)
}

// Fail adds an error about a word.
func (r *Reader) Fail(w syntax.Word, remedy, format string, args ...any) {
	r.Add(syntax.Error, w, remedy, format, args...)
}

// Warn adds a warning about a word. keepalived's own test objects to it as well.
func (r *Reader) Warn(w syntax.Word, remedy, format string, args ...any) {
	r.Mistake(syntax.Warning, w, remedy, format, args...)
}

// Advise adds a warning that only solovip gives. `keepalived -t` passes in spite of it.
func (r *Reader) Advise(w syntax.Word, remedy, format string, args ...any) {
	r.Add(syntax.Warning, w, remedy, format, args...)
}

// DidYouMean returns a remedy with the name that is most similar to an unknown word; empty: there is none.
func DidYouMean(word string, names []string) string {
	if n := nearest.Word(word, names); n != "" {
		return "did you mean " + quote(n) + "?"
	}
	return ""
}

// quote returns s in double quotes for a finding. It does not escape anything.
func quote(s string) string { return `"` + s + `"` }

// First returns what a points to, else what b points to, else c. It selects the innermost value of a setting that is
// given in several blocks.
func First[T any](a, b *T, c T) T {
	switch {
	case a != nil:
		return *a
	case b != nil:
		return *b
	}
	return c
}
