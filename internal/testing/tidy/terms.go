package tidy

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// forDevelopers has the folders whose messages only developers read. In the files of lab/scenario, "claim" is a keyword.
//
//nolint:gochecknoglobals // a table
var forDevelopers = []string{"internal/testing", "lab/explore", "lab/planted", "lab/scenario", "lab/sim", "lab/verify"}

var (
	// codeWord matches a word of the source code that the manual does not use.
	codeWord = regexp.MustCompile(`(?i)\b(claim|promise|station|balancer)s?\b`)
	// releasedName matches where such a word is allowed: in flags, placeholders, keys, tags and values, and in the terms of others.
	releasedName = regexp.MustCompile(`(?i)load.balancer|latest balancer error|on_isolation claim|(--|[{./$"])\w+|\w+=`)
)

// messagesUseManualTerms finds words of the source code in sentences for users.
func messagesUseManualTerms(t *Tree) (found []Finding) {
	const remedy = " is a word of the source code: write the term that docs/reference/glossary.md has for it"
	for _, s := range t.Go {
		exempt := slices.ContainsFunc(forDevelopers, func(dir string) bool { return strings.HasPrefix(s.Dir+"/", dir+"/") })
		if s.Test || exempt {
			continue
		}
		for n := range ast.Preorder(s.AST) {
			if word := codeWordIn(n); word != "" {
				found = append(found, Finding{Path: s.Path, Line: t.line(n.Pos()), Text: strconv.Quote(word) + remedy})
			}
		}
	}
	return found
}

// codeWordIn returns the first word of the source code in a string literal of several words; empty: there is none.
func codeWordIn(n ast.Node) string {
	literal, is := n.(*ast.BasicLit)
	if !is || literal.Kind != token.STRING {
		return ""
	}
	text, err := strconv.Unquote(literal.Value)
	if err != nil || !twoWords.MatchString(text) {
		return ""
	}
	return codeWord.FindString(releasedName.ReplaceAllString(text, ""))
}
