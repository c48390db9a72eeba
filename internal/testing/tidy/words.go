package tidy

import (
	"fmt"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"
)

// The words are split here, so that the check does not find this file.
var (
	laterWords = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X)\b`)
	// Home folders and checkouts: paths that exist on only one machine.
	developerPath = regexp.MustCompile(`(^|[\s"'` + "`" + `(=:])(/ho` + `me/|/ro` + `ot/|/Us` + `ers/|/wo` + `rk/|C:\\Us` + `ers)`)
)

func nothingLeftForLater(t *Tree) []Finding {
	return grep(t, laterWords, "%s: do it now, or write it down as an issue; the tree holds what is done")
}

func noDeveloperPaths(t *Tree) []Finding {
	return grep(t, developerPath, "%s is a path of one machine: use a relative path, or a temporary directory of the test")
}

// grep searches all files for an expression, line by line.
func grep(t *Tree, re *regexp.Regexp, text string) []Finding {
	var found []Finding
	for _, f := range t.files() {
		for i, line := range strings.Split(f.Text, "\n") {
			if hit := re.FindString(line); hit != "" {
				found = append(found, Finding{Path: f.Path, Line: i + 1, Text: fmt.Sprintf(text, strings.TrimSpace(hit))})
			}
		}
	}
	return found
}

var (
	// A link or image in Markdown. Targets in <> or with a title are not used in this repository.
	markdownLink = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	// A document that is mentioned by name, in a comment or elsewhere.
	namedDocument = regexp.MustCompile(`\b(?:docs|lab|vrrp)/[a-zA-Z0-9_/-]+\.md\b`)
	heading       = regexp.MustCompile(`(?m)^#{1,6} +(.+?) *$`)
	notInAnchor   = regexp.MustCompile(`[^a-z0-9 _-]`)
	codeBlock     = regexp.MustCompile("(?ms)^```.*?^```")
)

// linksLeadSomewhere checks the links between files, including the headings that they name, and the documents that
// other files mention by name.
func linksLeadSomewhere(t *Tree) []Finding {
	byPath := map[string]*File{}
	folders := map[string]bool{".": true}
	for _, f := range t.files() {
		byPath[f.Path] = f
		for dir := path.Dir(f.Path); dir != "."; dir = path.Dir(dir) {
			folders[dir] = true
		}
	}
	var found []Finding
	for _, f := range t.files() {
		for i, line := range strings.Split(f.Text, "\n") {
			if path.Ext(f.Path) != ".md" {
				for _, name := range namedDocument.FindAllString(line, -1) {
					if byPath[name] == nil {
						found = append(found, Finding{Path: f.Path, Line: i + 1, Text: "there is no " + name + ": write it, or name another"})
					}
				}
				continue
			}
			for _, m := range markdownLink.FindAllStringSubmatch(line, -1) {
				if wrong := brokenLink(byPath, folders, f, m[1]); wrong != "" {
					found = append(found, Finding{Path: f.Path, Line: i + 1, Text: wrong})
				}
			}
		}
	}
	return found
}

// A test that a document mentions; with ... at the end, all tests that begin so.
var namedTest = regexp.MustCompile(`\b((?:Test|Fuzz|Benchmark)[A-Z]\w*)(\.\.\.)?`)

// namedTestsAreThere checks that the tests exist which the documents mention as proof of a rule.
func namedTestsAreThere(t *Tree) []Finding {
	var names []string
	for _, s := range t.Go {
		for _, decl := range s.AST.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && s.Test {
				names = append(names, f.Name.Name)
			}
		}
	}
	var found []Finding
	for _, f := range t.Text {
		if path.Ext(f.Path) != ".md" {
			continue
		}
		for i, line := range strings.Split(f.Text, "\n") {
			for _, m := range namedTest.FindAllStringSubmatch(line, -1) {
				if !slices.ContainsFunc(names, func(name string) bool { return name == m[1] || m[2] != "" && strings.HasPrefix(name, m[1]) }) {
					found = append(found, Finding{Path: f.Path, Line: i + 1, Text: "there is no " + m[0] + ": name the test that shows it"})
				}
			}
		}
	}
	return found
}

// brokenLink returns what is wrong with a link in a file; empty: nothing.
func brokenLink(byPath map[string]*File, folders map[string]bool, from *File, link string) string {
	if strings.Contains(link, "://") || strings.HasPrefix(link, "mailto:") {
		return "" // the test needs no network
	}
	target, anchor, _ := strings.Cut(link, "#")
	file := from
	if target != "" {
		p := path.Join(path.Dir(from.Path), target)
		file = byPath[p]
		switch {
		case file == nil && (folders[p] || slices.Contains(otherFiles, p)):
			return ""
		case file == nil:
			return fmt.Sprintf("the link %s leads nowhere: there is no %s", link, p)
		}
	}
	if anchor != "" && !slices.Contains(anchors(file.Text), anchor) {
		return fmt.Sprintf("the link %s leads nowhere: %s has no such heading", link, file.Path)
	}
	return ""
}

// otherFiles has the link targets that are not read as text.
var otherFiles = []string{ //nolint:gochecknoglobals // a table
	"LICENSE", "lab/report.png", "docs/page.png", "docs/internals/parting-vote.pml",
	"docs/schema/events.json", "docs/schema/explain.json", "docs/schema/status.json", "docs/schema/witness.json",
}

// anchors returns the names of a document's headings in links, by GitHub's rules.
func anchors(markdown string) []string {
	var all []string
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(markdown, ""), -1) {
		all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}

// shipped has the files that operators expect in the repository.
var shipped = []string{ //nolint:gochecknoglobals // a table
	"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "Makefile", ".ci/run",
	"docs/internals/architecture.md", "docs/operations.md", "docs/internals/decisions/README.md",
	"deploy/systemd/solovip.service", "deploy/systemd/solovip-witness.service",
}

func shippedIsThere(t *Tree) []Finding {
	var found []Finding
	have := map[string]bool{}
	samples := 0
	for _, f := range t.files() {
		have[f.Path] = true
		if strings.HasPrefix(f.Path, "deploy/examples/") && path.Ext(f.Path) == ".conf" {
			samples++
		}
	}
	for _, p := range shipped {
		if !have[p] {
			const remedy = "restore it, or take it off the list in internal/testing/tidy/words.go"
			found = append(found, Finding{Path: p, Text: "is not there: " + remedy})
		}
	}
	if samples == 0 {
		found = append(found, Finding{Path: "deploy/examples", Text: "holds no sample configuration: restore them"})
	}
	return found
}
