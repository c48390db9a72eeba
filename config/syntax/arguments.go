package syntax

import (
	"slices"
	"strings"
)

// program matches a command up to the end of its program. If it begins with NAME=VALUE, the value is no part of that.
//
//nolint:gochecknoglobals // patterns
var program = Pattern(`^[\s="']*[^\s="']*=?`)

// Brief returns a command for a message: its program, and dots in place of its arguments. Any argument may be a password,
// and nothing tells which one is.
func Brief(command string) string {
	name := program().FindString(command)
	if strings.Trim(command[len(name):], " \t\"'") == "" {
		return strings.Trim(name, " \t\"'")
	}
	return strings.Trim(name, " \t\"'") + " ..."
}

// Arguments returns where the arguments of commands begin, in each line that has some: they may come from definitions.
// command reports whether the value of a statement is a command. It has to be called before the words are changed.
func (t *Tree) Arguments(command func(*Node) bool) []Pos {
	var all []Pos
	var walk func(nodes []*Node)
	walk = func(nodes []*Node) {
		for _, n := range nodes {
			walk(n.Children)
			if len(n.Words) < 2 || !command(n) {
				continue
			}
			from := min(len(n.Words[0].Text), len(n.line.s))
			var last Pos
			for i := from + len(program().FindString(n.line.s[from:])); i < len(n.line.s); i++ {
				if at, _ := n.line.at(i); (at.File != last.File || at.Line != last.Line) && !strings.Contains(" \t\"'", n.line.s[i:i+1]) {
					all, last = append(all, at), at
				}
			}
		}
	}
	walk(t.Nodes)
	return all
}

// HideArgumentsExcept replaces the arguments of commands by stars in the source lines of all findings, and where a finding about
// an argument quotes it. Quotes stay, because many findings are about them. So do the words in shown, which are known not to be passwords.
func (r *Report) HideArgumentsExcept(arguments []Pos, shown []Word) {
	public := make(map[Pos][]string) // by line; the column of the key is 0
	for _, w := range shown {
		line := Pos{File: w.Pos.File, Line: w.Pos.Line}
		public[line] = append(public[line], w.Text)
	}
	first := make(map[Pos]int) // the column of the first argument in a line; the column of the key is 0
	for _, at := range arguments {
		if line := (Pos{File: at.File, Line: at.Line}); first[line] == 0 || at.Col < first[line] {
			first[line] = at.Col
		}
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		line := Pos{File: f.Pos.File, Line: f.Pos.Line}
		col := first[line]
		if col == 0 {
			continue
		}
		from := byteAt(f.Line, col)
		pieces := strings.Split(f.Text, `"`)
		for j := 1; j < len(pieces) && f.Pos.Col >= col; j += 2 {
			if strings.Contains(f.Line[from:], pieces[j]) && !slices.Contains(public[line], pieces[j]) {
				pieces[j] = "***"
			}
		}
		f.Text = strings.Join(pieces, `"`)
		f.Line = f.Line[:from] + argument().ReplaceAllStringFunc(f.Line[from:], func(word string) string {
			if slices.Contains(public[line], word) {
				return word
			}
			return stars(word)
		})
	}
}

// argument matches what stands between blanks and quotes.
var argument = Pattern(`[^ \t"']+`) //nolint:gochecknoglobals // a pattern
