package health

import (
	"strings"
	"unicode"

	"github.com/solovip/solovip/internal/text/quote"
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

// WithConsequence returns the text of a problem with one more consequence.
func WithConsequence(text, consequence string) string {
	return quote.WithConsequence(text, consequence)
}
