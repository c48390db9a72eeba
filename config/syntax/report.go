package syntax

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/text/width"
)

// Severity is the severity of a finding. The zero Severity is Error.
type Severity uint8

// The severities.
const (
	Error   Severity = iota // the configuration must not be used
	Warning                 // the configuration can be used, but may not do what its author expects
)

// String returns "error" or "warning".
func (s Severity) String() string {
	if s == Warning {
		return "warning"
	}
	return "error"
}

// Finding is one mistake or warning about a configuration.
type Finding struct {
	Pos        Pos
	Via        Pos // where the definition that contains Pos is used; zero: not from a definition
	Of         Pos // where the faulty statement begins, if it is not the one at Pos
	Severity   Severity
	Text       string // what is wrong, in one line
	Remedy     string // what to do about it; may be empty
	Line       string // the source line at Pos, if there is one
	Width      int    // number of characters to underline, starting at Pos.Col
	Unexpanded bool   `json:"-"` // it is about a parameter at Pos that is defined, but not replaced
	// Cause means that all other findings about the same line follow from this one. Merge drops them.
	Cause bool
	// Mistake means that keepalived's own test fails because of this warning, although keepalived runs.
	Mistake bool `json:"-"`
}

// Report is the list of findings for a configuration, with the source lines needed to show them. The zero
// Report is empty and ready for use.
type Report struct {
	Findings []Finding

	lines map[string][]string
	files []string // in the order in which they were opened
}

// Add appends a finding and fills in its source line.
func (r *Report) Add(f Finding) {
	if lines := r.lines[f.Pos.File]; f.Pos.Line >= 1 && f.Pos.Line <= len(lines) {
		f.Line = lines[f.Pos.Line-1]
	}
	if len(f.Line) > keepalivedLine && f.Pos.Col <= shownBytes {
		f.Line, f.Width = f.Line[:shownBytes], min(f.Width, shownBytes)
	} else if len(f.Line) > keepalivedLine {
		f.Line = ""
	}
	if len(f.Text) > keepalivedLine { // it quotes a word of that length
		f.Text, _, _ = strings.Cut(f.Text[:shownBytes], `"`)
		f.Text += `"..."`
	}
	f.Width = max(f.Width, 1)
	r.Findings = append(r.Findings, f)
}

// Limits of a report, so that the answer to a file that is no configuration comes soon, and can be read.
const (
	shownBytes    = 120  // of a line that is too long
	keptFindings  = 1000 // of each severity
	shownFindings = 100  // of each severity
)

// Trim drops the findings of each severity after the first thousand, and adds one that counts them.
func (r *Report) Trim() {
	var count [Warning + 1]int
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
		count[f.Severity]++
		return count[f.Severity] > keptFindings
	})
	for _, s := range []Severity{Error, Warning} {
		if count[s] > keptFindings {
			r.Add(Finding{Severity: s, Text: fmt.Sprintf("there are %d more %vs, which are not listed", count[s]-keptFindings, s)})
		}
	}
}

// Join adds the findings and the files of another report.
func (r *Report) Join(other *Report) {
	r.Findings = append(r.Findings, other.Findings...)
	for _, name := range other.files {
		if _, known := r.lines[name]; !known {
			r.note(name, other.lines[name])
		}
	}
}

// note records the lines of a file.
func (r *Report) note(name string, lines []string) {
	if r.lines == nil {
		r.lines = make(map[string][]string)
	}
	if _, known := r.lines[name]; !known {
		r.files = append(r.files, name)
	}
	r.lines[name] = lines
}

// Files returns the names of the files that were read, in that order.
func (r *Report) Files() []string { return r.files }

// Lines returns the lines of a file that was read, by its name in positions.
func (r *Report) Lines(file string) []string { return r.lines[file] }

// Errors returns the findings of severity Error.
func (r *Report) Errors() []Finding { return r.of(Error) }

// Warnings returns the findings of severity Warning.
func (r *Report) Warnings() []Finding { return r.of(Warning) }

func (r *Report) of(s Severity) []Finding {
	var out []Finding
	for _, f := range r.Findings {
		if f.Severity == s {
			out = append(out, f)
		}
	}
	return out
}

// HasErrors reports whether there is a finding of severity Error.
func (r *Report) HasErrors() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity == Error })
}

// Sort sorts the findings by file, in the order in which the files were opened, and by position.
func (r *Report) Sort() {
	rank := make(map[string]int, len(r.files))
	for i, name := range r.files {
		rank[name] = i + 1
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return cmp.Or(
			cmp.Compare(rank[a.Pos.File], rank[b.Pos.File]),
			cmp.Compare(a.Pos.Line, b.Pos.Line),
			cmp.Compare(a.Pos.Col, b.Pos.Col),
		)
	})
}

// Merge drops findings that follow from others, and combines warnings with the same text and remedy into one, at the position of
// the first. The text gets their number.
func (r *Report) Merge() {
	line := func(f Finding) Pos { return Pos{File: f.Pos.File, Line: f.Pos.Line} }
	causes := make(map[Pos]bool)
	for _, f := range r.Findings {
		causes[line(f)] = causes[line(f)] || f.Cause
	}
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return !f.Cause && causes[line(f)] })
	type cause struct{ text, remedy string }
	first := make(map[cause]int) // index in all
	count := make(map[cause]int)
	var all []Finding
	for _, f := range r.Findings {
		c := cause{f.Text, f.Remedy}
		if count[c]++; f.Severity != Warning || count[c] == 1 {
			first[c] = len(all)
			all = append(all, f)
		}
	}
	for c, i := range first {
		if all[i].Severity == Warning && count[c] > 1 {
			all[i].Text += fmt.Sprintf(" (%d times)", count[c])
		}
	}
	r.Findings = all
}

// Render writes each finding in this form:
//
//	file:line:column: error|warning: text
//	  source line
//	  caret line
//	  remedy: what to do
//
// It writes the first hundred errors and the first hundred warnings, and returns the error of w.
func (r *Report) Render(w io.Writer) error {
	var text strings.Builder
	var count [Warning + 1]int
	for _, f := range r.Findings {
		if count[f.Severity]++; count[f.Severity] <= shownFindings {
			text.WriteString(f.String())
		}
	}
	if max(count[Error], count[Warning]) > shownFindings {
		fmt.Fprintf(&text, "only the first %d errors and the first %[1]d warnings are shown\n", shownFindings)
	}
	if text.Len() == 0 {
		return nil
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// String returns the finding in the format of Render.
func (f Finding) String() string {
	var b strings.Builder
	if !f.Pos.IsZero() {
		fmt.Fprintf(&b, "%s: ", f.Pos)
	}
	fmt.Fprintf(&b, "%s: %s", f.Severity, f.Text)
	if !f.Via.IsZero() {
		fmt.Fprintf(&b, " (used at %s)", f.Via)
	}
	b.WriteByte('\n')
	if f.Line != "" {
		fmt.Fprintf(&b, "  %s\n  %s\n", printable(f.Line), f.caret())
	}
	if f.Remedy != "" {
		fmt.Fprintf(&b, "  remedy: %s\n", f.Remedy)
	}
	return b.String()
}

// caret returns the line to print below the source line: blanks with the same width as the
// characters above them, then carets.
func (f Finding) caret() string {
	var b strings.Builder
	col := 1
	for _, r := range f.Line {
		if col >= f.Pos.Col+f.Width {
			break
		}
		mark := " "
		if col >= f.Pos.Col {
			mark = "^"
		}
		switch {
		case r == '\t' && mark == " ":
			b.WriteByte('\t')
		case wide(r):
			b.WriteString(mark + mark)
		default:
			b.WriteString(mark)
		}
		col++
	}
	for ; col <= f.Pos.Col; col++ { // if something is missing at the end, the caret is after the line
		if col == f.Pos.Col {
			b.WriteByte('^')
		} else {
			b.WriteByte(' ')
		}
	}
	return b.String()
}

// printable replaces control characters, so that a configuration file cannot manipulate the operator's terminal.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r != '\t' && (r < 0x20 || r >= 0x7f && r < 0xa0 || r == '\ufffd') {
			return '?'
		}
		return r
	}, s)
}

// wide reports whether a terminal uses two columns for r.
func wide(r rune) bool {
	kind := width.LookupRune(r).Kind()
	return kind == width.EastAsianWide || kind == width.EastAsianFullwidth
}
