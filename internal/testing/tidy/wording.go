package tidy

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
)

// wordless has the packages that name their reasons by codes.
var wordless = []string{"node", "node/watchdog"} //nolint:gochecknoglobals // a table

// twoWords matches a part of a sentence. A verb of package fmt is no word.
var twoWords = regexp.MustCompile(`\pL\pL[,:;]? \pL`)

// nodeWordsNothing finds sentences in those packages, except in their tests.
func nodeWordsNothing(t *Tree) (found []Finding) {
	const remedy = "a sentence: give it a code in node/wording"
	for _, s := range t.Go {
		if s.Test || !slices.Contains(wordless, s.Dir) {
			continue
		}
		for n := range ast.Preorder(s.AST) {
			literal, is := n.(*ast.BasicLit)
			isText := is && literal.Kind == token.STRING
			if isText && twoWords.MatchString(literal.Value) {
				found = append(found, Finding{Path: s.Path, Line: t.line(n.Pos()), Text: remedy})
			}
		}
	}
	return found
}
