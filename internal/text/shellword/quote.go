package shellword

import (
	"strings"
	"unicode"
)

// Quote returns the text as one word for a POSIX shell. An ordinary name stays as it is.
func Quote(text string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.,:/@+", r)
	}
	if text != "" && !strings.ContainsFunc(text, special) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Pattern returns a word for the shell that, as a regular expression of `journalctl --grep`, finds any of the texts.
func Pattern(texts ...string) string {
	var escaped strings.Builder
	for i, text := range texts {
		if i > 0 {
			escaped.WriteByte('|')
		}
		for _, r := range text {
			if strings.ContainsRune(`\+*?()|[]{}^$`, r) { // a dot finds itself, too
				escaped.WriteByte('\\')
			}
			escaped.WriteRune(r)
		}
	}
	return Quote(escaped.String())
}
