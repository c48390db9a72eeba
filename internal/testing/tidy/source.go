package tidy

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

func goIsASCII(t *Tree) []Finding {
	var found []Finding
	for _, s := range t.Go {
		for i, line := range strings.Split(s.Text, "\n") {
			if at := strings.IndexFunc(line, func(r rune) bool { return r >= utf8.RuneSelf || r < ' ' && r != '\t' }); at >= 0 {
				r, _ := utf8.DecodeRuneInString(line[at:])
				found = append(found, Finding{Path: s.Path, Line: i + 1, Text: fmt.Sprintf("%U is not plain ASCII: write it as an escape, or in other words", r)})
			}
		}
	}
	return found
}
