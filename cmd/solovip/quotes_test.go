package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestQuotedMessagesExist: an operator looks up what the log or the status says. So the manual quotes only messages that the program has.
func TestQuotedMessagesExist(t *testing.T) {
	source := allMessages(t)
	between := regexp.MustCompile(`[;,:] | ?\.\.\. ?| ?\(|\)`)
	cause := regexp.MustCompile(`(?m)^\| \*([^*]+)\*`)
	for page, has := range map[string]struct {
		quote *regexp.Regexp
		least int
	}{
		"reference/log.md":       {regexp.MustCompile(`(?m)^\| ([a-z][^|]*?)(?: \(on a node\))? \|`), 10},
		"operations.md":          {cause, 10},
		"reference/mode-veto.md": {cause, 2},
	} {
		text, err := os.ReadFile("../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		quotes := has.quote.FindAllStringSubmatch(string(text), -1)
		if len(quotes) < has.least {
			t.Errorf("docs/%s has only %d quotes", page, len(quotes))
		}
		for _, m := range quotes {
			for _, words := range between.Split(m[1], -1) {
				if !strings.Contains(source, words) {
					t.Errorf("docs/%s quotes %q, which no message has", page, words)
				}
			}
		}
	}
}

// The unit's reload has no preview, so no message advises it. A witness has no other.
func TestNoMessageAdvisesTheUnitsReload(t *testing.T) {
	for _, message := range regexp.MustCompile(`(?m)^.*systemctl reload solovip([^-\n].*)?$`).FindAllString(allMessages(t), -1) {
		t.Errorf("write `solovip reload`, with --all for a change of all nodes: %s", message)
	}
}

// allMessages returns the strings of all Go files that are no tests, one in each line.
func allMessages(t *testing.T) string {
	t.Helper()
	var all []string
	tree := os.DirFS("../..")
	err := fs.WalkDir(tree, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(tree, path)
		all = append(all, messages(t, path, text)...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(all, "\n")
}
