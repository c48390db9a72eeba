package config

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/golden"
)

// TestCompatibilityList compares the lists of keywords at the end of docs/reference/compatibility.md with the table that the parser
// reads. With -rewrite it updates them.
func TestCompatibilityList(t *testing.T) {
	const file, title = "../docs/reference/compatibility.md", "## All keywords\n"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, _, there := strings.Cut(string(text), title)
	if !there {
		t.Fatalf("%s has no section %q", file, title)
	}
	lists := "\n[Configuration](configuration.md) has the keywords in effect. These lists have all others, from " +
		"[the table that the program reads](../../config/keywords.md).\n"
	for _, l := range []struct{ title, column, state, usual string }{
		{"Keywords without effect", "what is lost and why, and what to do", "no", ""},
		{"Keywords that need no effect", "why nothing is lost", "same", "it is about keepalived's own processes"},
		{"Obsolete keywords", "what they were", "old", ""},
	} {
		lists += "\n### " + l.title + "\n\n" + keywordList(l.state, l.column, l.usual)
	}
	golden.File(t, file, before+title+lists)
}

// keywordList returns a table of keepalived's keywords in a state, with a row for each note. usual stands for an empty note.
func keywordList(state, column, usual string) string {
	var notes []string
	keywords := map[string][]string{} // by their common note, each block's after its name
	for _, section := range slices.Sorted(maps.Keys(sections())) {
		for _, r := range sections()[section] {
			isOurs := slices.Contains(ours, section) || (section == "root" && slices.Contains(ours, r.keyword))
			if r.state != state || isOurs {
				continue
			}
			note := cmp.Or(r.note, usual)
			if keywords[note] == nil {
				notes = append(notes, note)
			}
			if !slices.Contains(keywords[note], section+":") {
				keywords[note] = append(keywords[note], section+":")
			}
			keywords[note] = append(keywords[note], "`"+r.keyword+"`")
		}
	}
	var list strings.Builder
	list.WriteString("| block and keyword | " + column + " |\n|---|---|\n")
	for _, note := range notes {
		list.WriteString("| " + strings.Join(keywords[note], " ") + " | " + note + " |\n")
	}
	return list.String()
}
