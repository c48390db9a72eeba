package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

// help returns what --help prints after the words. It has to fit a terminal.
func help(t *testing.T, words ...string) string {
	t.Helper()
	code, out, errOut := solovip(t, append(slices.Clone(words), "--help")...)
	if code != 0 {
		t.Errorf("%v --help exits with %d: %s", words, code, errOut)
	}
	for line := range strings.SplitSeq(out, "\n") {
		if len(line) > 80 {
			t.Errorf("%v --help has a line of %d characters: %s", words, len(line), line)
		}
	}
	return out
}

// notOnFirstPage are the commands that a new user need not know.
var notOnFirstPage = []string{"enrolment", "renew", "keygen", "genhash"}

// TestHelp: each other command is listed in one line, and the help of any has all its flags and a valid example.
func TestHelp(t *testing.T) {
	described := 0
	var visit func(parent []string, commands []*cli.Command)
	visit = func(parent []string, commands []*cli.Command) {
		list := help(t, parent...)
		for _, c := range commands {
			if c.Hidden {
				continue
			}
			described++
			words := append(slices.Clone(parent), c.Name)
			listed := strings.Count(list, "\n  "+c.Name+" ") == 1 && strings.Contains(list, " "+c.Usage+"\n")
			wanted := !slices.Contains(notOnFirstPage, strings.Join(words, " "))
			if c.Usage == "" || listed != wanted {
				t.Errorf("%v is listed once with its summary: %t, want %t:\n%s", words, listed, wanted, list)
			}
			own := help(t, words...)
			if !strings.Contains(own, "\n    solovip "+strings.Join(words, " ")) {
				t.Errorf("%v has no example:\n%s", words, own)
			}
			for _, example := range strings.Split(strings.ReplaceAll(own, "\\\n", ""), "\n    solovip ")[1:] {
				line, _, _ := strings.Cut(example, "\n")
				if why := refused(line, false); why != "" {
					t.Errorf("solovip %s: %s", line, why)
				}
			}
			for _, f := range c.VisibleFlags() {
				if !strings.Contains(own, "-"+f.Names()[0]) {
					t.Errorf("%v does not show the flag %s", words, f.Names()[0])
				}
			}
			visit(words, c.Subcommands)
		}
	}
	visit(nil, newApp(io.Discard, io.Discard).Commands)
	if len(topics()) != described {
		t.Errorf("help.txt has %d commands, and the program %d", len(topics()), described)
	}
}

func TestHelpIsGroupedByTask(t *testing.T) {
	groups := strings.Split(help(t), ":\n")[1:]
	if len(groups) < 2 || !strings.HasPrefix(groups[0], "  init ") {
		t.Errorf("want groups, and first what a new user types first: %q", groups)
	}
}

func TestHelpHasTheTermsOfTheGlossary(t *testing.T) {
	for _, about := range topics() {
		text, _, _ := strings.Cut(help(t, strings.Fields(about.command)...), "\nFlags:") // a flag keeps its released name
		for word, term := range map[string]string{"balancer": "node", "claim": "resource group"} {
			if strings.Contains(strings.ToLower(text), word) {
				t.Errorf("the help of %s says %q: write %q", about.command, word, term)
			}
		}
	}
}
