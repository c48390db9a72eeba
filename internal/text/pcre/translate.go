package pcre

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"
)

const (
	digits = "0123456789"
	// sameLetters are those that mean the same after a backslash for PCRE2 and for the engine.
	sameLetters = "aAbBdDefGnpPrsStwWxz"
	// lastNewline is true before a newline that ends the text. PCRE2's $ and \Z are, so ^OK$ finds the output of echo OK.
	lastNewline = `(?=\n\z)`
)

// translator rewrites an expression from PCRE2's syntax into the engine's.
type translator struct {
	rest    string
	out     strings.Builder
	inClass bool
	endOnly bool // the flag D: $ is not true before the last newline
}

func translate(source string) (string, error) {
	t := translator{rest: source}
	for t.rest != "" {
		step := t.plain
		if t.rest[0] == '\\' && len(t.rest) > 1 {
			step = t.escape
		} else if t.inClass {
			step = t.member
		}
		length, text := step()
		if length == 0 {
			return "", fmt.Errorf("%s is not supported", text)
		}
		t.out.WriteString(text)
		t.rest = t.rest[length:]
	}
	return t.out.String(), nil
}

// plain translates what is next outside of a class. Like the other steps it returns how many bytes it has read, and what
// replaces them; or 0, and what it cannot translate.
func (t *translator) plain() (int, string) {
	switch s := t.rest; {
	case s[0] == '$' && !t.endOnly:
		return 1, `(?:$|` + lastNewline + `)`
	case s[0] == '[':
		t.inClass = true
		n := len(s) - len(strings.TrimPrefix(s[1:], "^"))
		if strings.HasPrefix(s[n:], "]") { // the first one is a member
			return n + 1, s[:n] + `\]`
		}
		return n, s[:n]
	case strings.HasPrefix(s, "(?#"):
		n := cmp.Or(strings.IndexByte(s, ')')+1, len(s))
		return n, s[:n]
	case strings.HasPrefix(s, "(?"):
		return t.group(s)
	case strings.HasPrefix(s, "(*"):
		return 0, "a verb with (*"
	}
	return 1, t.rest[:1]
}

// group translates the beginning of a group that starts with (?.
func (t *translator) group(s string) (int, string) {
	rest := strings.TrimLeft(s[2:], "imnsxDJU-")
	flags := s[2 : len(s)-len(rest)]
	switch {
	case strings.HasPrefix(rest, "|"):
		return 0, "(?|"
	case strings.IndexAny(rest, "R&+"+digits) == 0, strings.HasPrefix(rest, "P>"):
		return 0, "recursion"
	case flags == "" || strings.IndexAny(rest, ":)") != 0:
		return 2, "(?"
	}
	t.endOnly = t.endOnly || strings.Contains(flags, "D")
	// Greed decides where a match ends, which nobody asks. Names may always be used twice.
	n := len("(?") + len(flags) + 1
	if flags = strings.TrimSuffix(strings.NewReplacer("U", "", "J", "", "D", "").Replace(flags), "-"); flags == "" && rest[0] == ')' {
		return n, ""
	}
	return n, "(?" + flags + rest[:1]
}

// member translates what is next inside a class.
func (t *translator) member() (int, string) {
	s := t.rest
	if name, _, is := strings.Cut(s, ":]"); is && strings.HasPrefix(name, "[:") && !strings.Contains(name, "]") {
		return len(name) + 2, name + ":]"
	}
	if s[0] == '[' { // after a - the engine would subtract a class
		return 1, `\[`
	}
	t.inClass = s[0] != ']'
	return 1, s[:1]
}

// escape translates a backslash with what belongs to it.
func (t *translator) escape() (int, string) {
	s, c := t.rest, t.rest[1]
	switch {
	case c == 'Q':
		literal, rest, _ := strings.Cut(s[2:], `\E`)
		return len(s) - len(rest), quote(literal)
	case c == 'E':
		return 2, ""
	case c == 'c' && len(s) > 2:
		return 3, s[:3]
	case c == 'x':
		return encoded(s)
	case c == '<' || c == '\'': // the engine would read the name of a group
		return 2, quote(s[1:2])
	case c|0x20 < 'a' || c|0x20 > 'z' || strings.IndexByte(sameLetters, c) >= 0:
		return 2, s[:2]
	case (c == 'g' || c == 'k') && !t.inClass:
		return reference(s)
	}
	if text, known := spelled(c, t.inClass); known {
		return 2, text
	}
	return 0, s[:2]
}

// quote returns an expression that matches the text, in a class or outside, and with any flags.
func quote(text string) string {
	var b strings.Builder
	for _, r := range text {
		fmt.Fprintf(&b, `\x{%x}`, r)
	}
	return b.String()
}

// spelled returns what a letter after a backslash stands for, if the engine lacks it.
func spelled(letter byte, inClass bool) (text string, known bool) {
	const blanks, newlines = `\t\x20\xa0`, `\n-\r\x85`
	if inClass {
		text, known = map[byte]string{'h': blanks, 'v': newlines}[letter]
		return text, known
	}
	text, known = map[byte]string{
		'h': "[" + blanks + "]", 'H': "[^" + blanks + "]", 'v': "[" + newlines + "]", 'V': "[^" + newlines + "]",
		'R': `(?>\r\n|[` + newlines + "])", 'N': `[^\n]`, 'Z': `(?:\z|` + lastNewline + ")",
		'K': "", // it changes only which text is reported
	}[letter]
	return text, known
}

// encoded translates \x. Bytes that together are a character in UTF-8 become that character, as those of the text do.
func encoded(s string) (int, string) {
	const each = len(`\xff`)
	var raw []byte
	for rest := s; len(raw) < utf8.UTFMax && len(rest) >= each && strings.HasPrefix(rest, `\x`); rest = rest[each:] {
		b, err := hex.DecodeString(rest[2:each])
		if err != nil {
			break
		}
		raw = append(raw, b...)
	}
	if r, size := utf8.DecodeRune(raw); size > 1 {
		return size * each, string(r)
	}
	return 2, s[:2]
}

// reference translates the back-references \g1, \g{1}, \g{name} and \k{name}.
func reference(s string) (int, string) {
	name, rest, braced := strings.Cut(s[2:], "}")
	if name, is := strings.CutPrefix(name, "{"); is && braced && strings.IndexAny(name, "+-") != 0 {
		return len(s) - len(rest), `\k<` + name + ">"
	}
	if s[1] == 'k' {
		return 2, s[:2]
	}
	if rest = strings.TrimLeft(s[2:], digits); len(rest) < len(s)-2 {
		return len(s) - len(rest), `\k<` + s[2:len(s)-len(rest)] + ">"
	}
	return 0, `\g with recursion or a relative number`
}
