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

// TestHelp: each command is listed in one line, and its own help has all its flags and an example that the program accepts.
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
			if strings.Count(list, "\n  "+c.Name+" ") != 1 || c.Usage == "" || !strings.Contains(list, " "+c.Usage+"\n") {
				t.Errorf("%v is not listed once with its summary:\n%s", words, list)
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
