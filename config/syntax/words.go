package syntax

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// splitWords splits a statement as keepalived does for most keywords. A word ends at a blank or a double quote,
// and text in double quotes is one word. Single quotes and backslashes are normal characters.
// It appends the words to out.
func splitWords(out []Word, t text) []Word {
	places := cursor{ahead: t.spans}
	glued := false
	for i := 0; i < len(t.s); {
		if isBlank(t.s[i]) {
			i++
			glued = false
			continue
		}
		w := Word{Glued: glued}
		w.Pos, w.Via = places.advance(t.s, i)
		start := i
		if t.s[i] == '"' {
			w.Quoted = true
			if n := strings.IndexByte(t.s[i+1:], '"'); n >= 0 {
				w.Text = t.s[i+1 : i+1+n]
				i += n + 2
			} else {
				w.Text = t.s[i+1:]
				w.Open = true
				i = len(t.s)
			}
		} else {
			for i < len(t.s) && !isBlank(t.s[i]) && t.s[i] != '"' {
				i++
			}
			w.Text = t.s[start:i]
		}
		w.Width = max(utf8.RuneCountInString(t.s[start:i]), 1)
		out = append(out, w)
		glued = true
	}
	return out
}

// ErrQuote is returned for a command that has an open quote or ends in a backslash.
var ErrQuote = errors.New("quote that is not closed, or a backslash at the end")

// Script splits the statement after its keyword as keepalived does for commands. Text in single or double
// quotes is joined with the text next to it, and backslashes escape characters. The first word is the command
// with its arguments, which [SplitCommand] can split further. The other words are the user and group.
func (n *Node) Script() ([]Word, error) {
	if len(n.Words) == 0 {
		return nil, nil
	}
	t := n.line
	i := len(n.Words[0].Text)
	if n.Words[0].Quoted {
		i += 2
	}
	words, err := scriptWords(t.slice(min(i, len(t.s)), len(t.s)))
	if len(words) > 1 && words[0].Text == "=" && len(n.Words) > 1 && n.Words[1].Text != "=" { // the reader has taken it out
		words = words[1:]
	}
	return words, err
}

// Rest returns the statement after its keyword as it is written, with its quotes and backslashes.
func (n *Node) Rest() string {
	if len(n.Words) < 2 {
		return ""
	}
	i := len(n.Words[0].Text)
	if n.Words[0].Quoted {
		i += 2
	}
	rest := strings.TrimSpace(n.line.s[min(i, len(n.line.s)):])
	if !strings.HasPrefix(n.Words[1].Text, "=") { // the reader may have taken one out
		rest = strings.TrimSpace(strings.TrimPrefix(rest, "="))
	}
	return rest
}

// scriptWords does the work of Script.
func scriptWords(t text) ([]Word, error) {
	var out []Word
	for i := 0; i < len(t.s); {
		if isBlank(t.s[i]) {
			i++
			continue
		}
		s, n, err := commandWord(t.s[i:])
		if err != nil {
			return nil, err
		}
		w := Word{Text: s, Quoted: t.s[i] == '"' || t.s[i] == '\'', Width: max(utf8.RuneCountInString(t.s[i:i+n]), 1)}
		w.Pos, w.Via = t.at(i)
		out = append(out, w)
		i += n
	}
	return out, nil
}

// SplitCommand splits a command into the program and its arguments, at blanks outside of quotes. It removes
// single and double quotes, and replaces the escapes of keepalived's manual: \a \b \E \f \n \r \t \v, \NNN
// (octal), \xHH and \cC. Any other character after a backslash is taken literally.
func SplitCommand(s string) ([]string, error) {
	var out []string
	for i := 0; i < len(s); {
		if isBlank(s[i]) {
			i++
			continue
		}
		w, n, err := commandWord(s[i:])
		if err != nil {
			return nil, err
		}
		out = append(out, w)
		i += n
	}
	return out, nil
}

// commandWord returns the first word of s, and the number of bytes that it takes up. s must not begin with a blank.
func commandWord(s string) (word string, n int, err error) {
	var b strings.Builder
	quote := byte(0)
	for n < len(s) {
		c := s[n]
		switch {
		case c == '\\':
			if n+1 == len(s) {
				return "", 0, ErrQuote
			}
			out, size := escape(s[n+1:])
			b.WriteByte(out)
			n += 1 + size
			continue
		case quote == 0 && isBlank(c):
			return cString(b.String()), n, nil
		case c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		default:
			b.WriteByte(c)
		}
		n++
	}
	if quote != 0 {
		return "", 0, ErrQuote
	}
	return cString(b.String()), n, nil
}

// cString cuts s at the first NUL, where the kernel ends an argument.
func cString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

// escape returns the byte for an escape sequence after its backslash, and the length of the sequence.
func escape(s string) (c byte, n int) {
	const letters, codes = "abEfnrtv", "\a\b\x1b\f\n\r\t\v"
	if i := strings.IndexByte(letters, s[0]); i >= 0 {
		return codes[i], 1
	}
	switch {
	case s[0] >= '0' && s[0] <= '7':
		for n < len(s) && n < 3 && s[n] >= '0' && s[n] <= '7' {
			c = c<<3 | (s[n] - '0')
			n++
		}
		return c, n
	case s[0] == 'x':
		n = 1
		for n < len(s) {
			i := strings.IndexByte("0123456789abcdef", s[n]|0x20)
			if i < 0 || s[n] < '0' {
				break
			}
			c = c<<4 | byte(i)
			n++
		}
		if n == 1 {
			return 'x', 1
		}
		return c, n
	case s[0] == 'c' && len(s) > 1:
		return s[1] & 0x1f, 2
	}
	return s[0], 1
}
