package virtual

import (
	"strings"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/internal/text/pcre"
)

// readRegex returns the expression of a regex statement behind its flags, or false if it is not valid.
//
// keepalived takes one level of quotes and backslashes off: "\\d+" is \d+, and "\d+" is d+. Earlier releases of solovip took the word
// as it was written. Files for both have to work, so a backslash stays wherever keepalived would lose it, with a warning.
func (l *loader) readRegex(n *syntax.Node, flags string) (source string, ok bool) {
	w := n.Args()[0]
	written, closed := firstWord(n.Rest())
	source, kept := unescape(written)
	const quoting = `in double quotes; inside them, write \" for a quote and \\ for a backslash`
	_, err := pcre.Compile(flags + source)
	if (err != nil || !closed) && strings.Count(n.Rest(), `"`) <= 2 { // else the word is only a part of it
		if _, wrong := pcre.Compile(flags + w.Text); wrong == nil && !strings.HasPrefix(w.Text, "'") {
			l.Warn(w, "put the regex "+quoting,
				"keepalived cannot use this regex because of its quotes or backslashes; solovip uses it as written")
			return flags + w.Text, true
		}
	}
	switch {
	case err != nil:
		l.Fail(w, "use PCRE syntax, and put the regex "+quoting, "the regex is not valid: %v", err)
		return "", false
	case !closed:
		l.Warn(w, "put the regex "+quoting,
			"a quote is not closed: keepalived cannot use this regex, and solovip reads it to the end of the line")
	}
	if kept != "" {
		l.Advise(w, `write each backslash twice, as in "\\d+"`,
			"keepalived removes the backslash from %s in a regex, which changes the meaning of the regex; solovip keeps the backslash",
			kept)
	}
	return flags + source, true
}

// firstWord returns the first word of s as keepalived delimits it: without its quotes, but still with its backslashes.
func firstWord(s string) (word string, closed bool) {
	var b strings.Builder
	open := byte(0)
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\' && i+1 < len(s):
			b.WriteString(s[i : i+2])
			i++
		case open == 0 && (c == ' ' || c == '\t'):
			return b.String(), true
		case open != 0 && c == open:
			open = 0
		case open == 0 && (c == '"' || c == '\''):
			open = c
		default:
			b.WriteByte(c)
		}
	}
	return b.String(), open == 0
}

// unescape takes one level of backslashes off an expression, except those whose loss would change its meaning. kept is the first
// of these, with its character; empty: there is none.
func unescape(written string) (source, kept string) {
	const (
		special = `.*+?()[]{}|^$-`
		// These mean the same character whether keepalived or PCRE reads them.
		same = "afnrtvxc0"
	)
	var b strings.Builder
	escaped := false // the source ends with a backslash that needs a character
	for i := 0; i < len(written); i++ {
		c := written[i]
		if c != '\\' || i+1 == len(written) {
			b.WriteByte(c)
			escaped = false
			continue
		}
		i++
		c = written[i]
		octal := len(written[i:]) >= 3 && strings.Trim(written[i:i+3], "01234567") == ""
		switch {
		case escaped:
		case strings.IndexByte(same, c) >= 0 || octal:
			b.WriteByte('\\')
		case '1' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z':
			return written, written[i-1 : i+1] // it cannot have been written for keepalived, so \\ is one backslash for PCRE, too
		case strings.IndexByte(special, c) >= 0:
			if b.WriteByte('\\'); kept == "" {
				kept = written[i-1 : i+1]
			}
		}
		b.WriteByte(c)
		escaped = c == '\\' && !escaped
	}
	return b.String(), kept
}
