package syntax

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
)

// expect checks the tree, and that the only finding has the words; empty: there is none.
func expect(t *testing.T, tree *Tree, report *Report, want, finding string) {
	t.Helper()
	if got := flat(tree.Nodes); got != want {
		t.Errorf("got %.200s, want %s", got, want)
	}
	if got := texts(report); len(got) != min(len(finding), 1) || finding != "" && !strings.Contains(got[0], finding) {
		t.Errorf("got %.200q, want %q", got, finding)
	}
}

func TestAsPeopleSaveAndNest(t *testing.T) {
	const two = "$A=\\\na \\\nb\n"
	for name, c := range map[string]struct{ text, want, finding string }{
		"CR line ends":             {"! note\ra 1\rb 2\r", "[a][1] [b][2]", "warning: the lines of this file end with CR alone"},
		"a CR in a comment":        {"a 1\n# note\rb 2\nc\n", "[a][1] [c]", "warning: this comment contains a carriage return"},
		"UTF-16":                   {"\xff\xfea\x00\n\x00", "", "error: cannot open /etc/k/k.conf: the file is saved as UTF-16"},
		"UTF-16 without its mark":  {strings.Repeat("a\x00\n\x00", 9), "", "saved as UTF-16"},
		"a wide space in GBK":      {"a\xa1\xa11\n", "[a][1]", "ideographic space in GBK"},
		"quotes in GBK":            {"a \xa1\xb0x y\xa1\xb1\n", "[a][x y]", "typographic quote in GBK"},
		"a name in GBK":            {"a \xb0\xa0\n", "[a][\xb0\xa0]", ""},
		"a space in Latin-1":       {"a\xa01\n", "[a][1]", "no-break space in Latin-1"},
		"a definition that begins": {two + "$B=\\\n$A \\\nc\n$B\n", "[a] [b] [c]", ""},
		"~SEQ in a definition":     {"$A=\\\na${I} \\\nb${I}\n$B=~SEQ(I,2) $A\n$B\n", "[a1] [b1] [a2] [b2]", ""},
		"too many lines": {
			strings.Repeat("\n", defaultMaxLines+1), "",
			"error: cannot open /etc/k/k.conf: the configuration files add up to more than 2097152 lines",
		},
	} {
		t.Run(name, func(t *testing.T) {
			tree, report := parse(c.text)
			expect(t, tree, report, c.want, c.finding)
		})
	}
}

func TestIncludesLoseNothingInSilence(t *testing.T) {
	many := fstest.MapFS{}
	for i := range maxFiles {
		many[fmt.Sprintf("d/%d.conf", i)] = &fstest.MapFile{}
	}
	one := func(text string, mode fs.FileMode) fstest.MapFS {
		return fstest.MapFS{"d/a.conf": {Data: []byte(text), Mode: mode}}
	}
	for name, c := range map[string]struct {
		files         fstest.MapFS
		skips         bool
		want, finding string
	}{
		"too many": {many, false, "", "error: cannot include d/999.conf: the configuration consists of more than 4096 files"},
		"too large": {
			one(strings.Repeat("a", maxTotalBytes), 0o644), false, "",
			"error: cannot include d/a.conf: the configuration files add up to more than 64 MiB",
		},
		"executable": {
			one("a", 0o645), false, "[a]",
			"warning: include d/a.conf: the file is executable, so keepalived would skip it, but solovip reads it",
		},
		"executable, skips": {
			one("a", 0o744), true, "",
			"warning: include d/a.conf: this file is skipped, as in keepalived, because it is executable",
		},
		"not regular, skips": {one("a", fs.ModeNamedPipe), true, "", "it is not a regular file"},
	} {
		t.Run(name, func(t *testing.T) {
			c.files["k.conf"] = &fstest.MapFile{Data: []byte("include d/*.conf\n")}
			tree, report := Parse("/k.conf", Options{FS: c.files, Skips: c.skips})
			expect(t, tree, report, c.want, c.finding)
		})
	}
}

func TestFilesThatIncludeEachOther(t *testing.T) {
	files := map[string]string{}
	for i := range 12 {
		files[fmt.Sprintf("etc/k/%d.conf", i)] = "include *.conf\n"
	}
	if _, report := Parse("1.conf", options(files)); !report.HasErrors() || len(report.Findings) > maxCircles {
		t.Errorf("%d findings", len(report.Findings))
	}
}
