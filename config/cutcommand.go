package config

import (
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// warnOfCutCommand warns if an unquoted ! has turned the rest of a guard's command into a comment. For example,
// `health /usr/bin/test ! -f /etc/maintenance` runs test without arguments, which always fails.
func (l *loader) warnOfCutCommand(n *syntax.Node) {
	last := n.Words[len(n.Words)-1]
	lines := l.Report.Lines(last.Pos.File)
	if last.Quoted || last.Pos.Line < 1 || last.Pos.Line > len(lines) {
		return
	}
	line := lines[last.Pos.Line-1]
	rest := line[min(last.Pos.Col-1+last.Width, len(line)):]
	comment, isComment := strings.CutPrefix(strings.TrimSpace(rest), "!")
	looksLikeArguments := strings.HasPrefix(strings.TrimSpace(comment), "-") || strings.HasPrefix(comment, "=")
	if isComment && looksLikeArguments {
		l.Advise(last, "put the whole command in double quotes", "the command of %s ends here, because ! begins a comment", n.Keyword())
	}
}
