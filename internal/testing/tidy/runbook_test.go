package tidy

import (
	"go/ast"
	"go/token"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	// quotedOutput matches the first cell of a table's row if it quotes output, in backticks or in italics.
	quotedOutput = regexp.MustCompile("(?m)^\\| (?:`([^`]+)`|\\*([^*]+)\\*)")
	// variable matches what differs from case to case in a quotation.
	variable = regexp.MustCompile(`\.\.\.|NAME(\.service)?`)
)

// TestRunbookQuotesRealMessages checks that the product has each text that the tables of the runbook tell the reader to look for.
func TestRunbookQuotesRealMessages(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	tables, _, _ := strings.Cut(string(page), "### The hosts are cut off from each other")
	quotations := quotedOutput.FindAllStringSubmatch(tables, -1)
	if len(quotations) < 15 {
		t.Fatalf("the runbook has %d quotations, want at least 15", len(quotations))
	}
	messages := productStrings(t)
	for _, quotation := range quotations {
		for _, part := range variable.Split(quotation[1]+quotation[2], -1) {
			if !strings.Contains(messages, strings.TrimSpace(part)) {
				t.Errorf("docs/operations.md quotes %q, but no message has these words", part)
			}
		}
	}
}

// productStrings returns all strings outside the tests and the lab, each on a line. A string that is wrapped in the source is joined.
func productStrings(t *testing.T) string {
	t.Helper()
	tree, err := Load(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, s := range tree.Go {
		if s.Test || strings.HasPrefix(s.Dir, "lab") {
			continue
		}
		for n := range ast.Preorder(s.AST) {
			switch n.(type) {
			case *ast.BasicLit, *ast.BinaryExpr:
				all.WriteString(constantText(n) + "\n")
			}
		}
	}
	return all.String()
}

// constantText returns the text of a string literal, or of a sum of strings. Any other operand becomes a line break.
func constantText(n ast.Node) string {
	if sum, is := n.(*ast.BinaryExpr); is && sum.Op == token.ADD {
		return constantText(sum.X) + constantText(sum.Y)
	}
	if literal, is := n.(*ast.BasicLit); is && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value) // the parser has accepted it
		return text
	}
	return "\n"
}
