package config

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/golden"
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
	lists := "\nThese lists are made of the table that the program reads, [config/keywords.md](../../config/keywords.md).\n"
	for _, l := range []struct{ title, column, state, usual string }{
		{"Keywords without effect", "what is lost and why, and what to do", "no", ""},
		{"Keywords that need no effect", "why nothing is lost", "same", "it is about keepalived's own processes"},
		{"Obsolete keywords", "what they were", "old", ""},
		{"Keywords in effect", "", "yes", ""},
	} {
		lists += "\n### " + l.title + "\n\n" + keywordList(l.state, l.column, l.usual)
	}
	golden.File(t, file, before+title+lists)
}

// keywordList returns a table of keepalived's keywords in a state, by the block that they are in and by their notes. usual
// stands for an empty note. Without the title of a column for the notes there are none.
func keywordList(state, column, usual string) string {
	var list strings.Builder
	if list.WriteString("| in | keyword |\n|---|---|\n"); column != "" {
		list.Reset()
		list.WriteString("| in | keyword | " + column + " |\n|---|---|---|\n")
	}
	for _, section := range slices.Sorted(maps.Keys(sections())) {
		var notes []string
		keywords := map[string][]string{} // by their common note
		for _, r := range sections()[section] {
			if r.state != state || slices.Contains(ours, section) || section == "root" && slices.Contains(ours, r.keyword) {
				continue
			}
			note := cmp.Or(r.note, usual)
			if column == "" {
				note = ""
			}
			if keywords[note] == nil {
				notes = append(notes, note)
			}
			keywords[note] = append(keywords[note], "`"+r.keyword+"`")
		}
		for _, note := range notes {
			list.WriteString("| " + section + " | " + strings.Join(keywords[note], " ") + " |")
			if column != "" {
				list.WriteString(" " + note + " |")
			}
			list.WriteString("\n")
		}
	}
	return list.String()
}
