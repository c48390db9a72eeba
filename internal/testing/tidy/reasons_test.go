package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"strings"
	"testing"
)

// maySearch has the files that may search a sentence, each with its reason.
var maySearch = map[string]string{
	"checks/probe/oldtls.go":        "the errors of crypto/tls have no types",
	"checks/probe/tls.go":           "types of PEM blocks",
	"fencing/selftest/run_linux.go": "the output of a child process",
	"health/line.go":                "puts a name in the place of a pronoun, and decides nothing",
	"internal/text/quote/quote.go":  "puts a name in the place of a pronoun, and decides nothing",
	"daemon/launch/exit.go":         "leaves out a hint that the error has already",
	"witness/server/damage.go":      "etcd's messages",
}

var (
	searchCall = regexp.MustCompile(`^strings\.(Contains|HasPrefix|HasSuffix|Cut|CutPrefix|CutSuffix|Index|LastIndex)$`)
	reasonName = regexp.MustCompile(`(?i)(^|\.)(why|barred|fault|needs|trouble|reason|next|error)(\(\))?(\.Text)?$`)
	phrase     = regexp.MustCompile(`^"[^"]*\pL \pL`)
)

// textSearches finds code that searches a reason, or searches for a phrase, or compares with one.
func textSearches(t *Tree) (found []Finding) {
	for _, s := range t.Go {
		if s.Test || maySearch[s.Path] != "" || strings.HasPrefix(s.Dir, "lab") || s.Dir == "internal/testing/tidy" {
			continue
		}
		ast.Inspect(s.AST, func(n ast.Node) bool {
			if searchesText(n, !strings.HasPrefix(s.Dir, "config")) { // there, Text is a word of the file
				found = append(found, Finding{Path: s.Path, Line: t.line(n.Pos()), Text: "the code depends on the wording of a sentence: decide by a code, as in arbiter.Reason"})
			}
			return true
		})
	}
	return found
}

func searchesText(n ast.Node, textIsSentence bool) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		if searchCall.MatchString(types.ExprString(n.Fun)) {
			in := types.ExprString(n.Args[0])
			return reasonName.MatchString(in) || textIsSentence && strings.HasSuffix(in, ".Text") || phrase.MatchString(types.ExprString(n.Args[1]))
		}
	case *ast.BinaryExpr:
		return (n.Op == token.EQL || n.Op == token.NEQ) && phrase.MatchString(types.ExprString(n.Y))
	}
	return false
}

// TestNoCodeSearchesAReason: rewording a sentence must not change what the program does.
func TestNoCodeSearchesAReason(t *testing.T) {
	tree, err := Load(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range textSearches(tree) {
		t.Error(f)
	}
}

func TestTextSearchesAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`strings.Contains(in.fault.Text, name)`:  1,
		`strings.Contains(p.Text, so)`:           1,
		`strings.HasSuffix(s, " is down")`:       1,
		`r.Barred == "the daemon is stopping"`:   1,
		`strings.HasSuffix(unit, ".service")`:    0,
		`why.Code == stopping && why.Text != ""`: 0,
	} {
		if got := textSearches(load(t, map[string]string{"node/n.go": "package node\n\nvar _ = " + code + "\n"})); len(got) != want {
			t.Errorf("%s: found %v, want %d", code, got, want)
		}
	}
}
