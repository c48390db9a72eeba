package health

import (
	"strings"
	"unicode"
)

// oneLine returns the text without control characters. A problem may quote a program's output, and goes to terminals and into the
// environment of an alert, where a zero byte would keep the command from starting.
func oneLine(text string) string {
	if !strings.ContainsFunc(text, unicode.IsControl) {
		return text
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ReplaceAll(strings.TrimSpace(text), "\n", "; "))
}

// naming returns the text as a clause that names its member, after the word on if the member is not its subject.
func (p Problem) naming(on string) string {
	switch first, rest, _ := strings.Cut(p.Text, " "); first {
	case "it":
		return p.Member + " " + rest
	case "its":
		return p.Member + "'s " + rest
	}
	return on + p.Member + " " + p.Text
}

// WithConsequence returns the text of a problem with one more consequence.
func WithConsequence(text, consequence string) string {
	if strings.Contains(text, ", so ") {
		return text + ", and " + consequence
	}
	return text + ", so " + consequence
}
