package pcre

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// searches have the offset at which PCRE2 finds the expression; -1: it does not.
var searches = []struct {
	source, text string
	at           int
}{
	{`state: (?!ill)`, "state: well", 0},
	{`state: (?!ill)`, "state: ill", -1},
	{`(?<!not )ready`, "not ready, ready", 11},
	{`(\d) of \1`, "1 of 3, 3 of 3", 8},
	{`(?<a>x)(y)\2\1`, "xyxy xyyx", 5},
	{`(?P<n>\d)(?P=n)\k<n>\k{n}\g{n}\g1\g{1}`, "1 2222222", 2},
	{`^OK$`, "OK\n", 0},
	{`^OK$`, "OK\n\n", -1},
	{`(?m)^OK$`, "a\nOK\nb", 2},
	{`OK\Z`, "OK\n", 0},
	{`OK\z`, "OK\n", -1},
	{`[$]\$\Q$[\E$`, "a$$$[", 1},
	{`a\hb\Hc[\h]`, "ahbhch a\tb-c ", 7},
	{`a\Rb\vc\V\N`, "a\r\nb\ncde", 0},
	{`(?i)\Qa.\E+b`, "axb A..b", 4},
	{`(?D)OK$`, "OK\n", -1},
	{`a++a`, "aaa", -1},
	{`(?>a|ab)c`, "abc", -1},
	{`\<b\>\'`, "a<b>'", 1},
	{`[]a]+[^]a]`, "b]a]c", 1},
	{`[+-[]x]`, "Ax]", 0},
	{`[[:digit:][:upper:]]{2}$`, "a1B\n", 1},
	{`(?iU)A.+c`, "-abc", 1},
	{`(?U)a(?U:b+)`, "-abb", 1},
	{`(?x) db = up  # the state`, "db=up", 0},
	{`a(?#[)$`, "a\n", 0},
	{`(a)?(?(1)b|c)`, "-c", 1},
	{`\bup\b`, "setup up", 6},
	{`\d`, "\u0663 3", 3},
	{"gr\u00fcn", "\u00e4 gr\u00fcn", 3},
	{`gr\xc3\xbcn`, "gr\u00fcn", 0},
	{`gr\xfcn`, "\xe4 gr\xfcn", 2},
	{`a{,`, "a{,", 0},
}

func TestIndex(t *testing.T) {
	for _, row := range searches {
		re, err := Compile(row.source)
		if err != nil {
			t.Errorf("%s: %v", row.source, err)
			continue
		}
		if at, err := re.Index([]byte(row.text)); at != row.at || err != nil {
			t.Errorf("%s in %q: at %d, %v; want %d", row.source, row.text, at, err, row.at)
		}
	}
}

// TestPCREFindsTheSame holds the table against PCRE2 itself, by way of grep.
func TestPCREFindsTheSame(t *testing.T) {
	if err := exec.Command("sh", "-c", "echo a | grep -qP a").Run(); err != nil {
		t.Skip("grep has no -P:", err)
	}
	for _, row := range searches {
		if strings.Contains(row.source, "$") && strings.HasSuffix(row.text, "\n") {
			continue // grep sets PCRE2_DOLLAR_ENDONLY
		}
		grep := exec.Command("grep", "-Pzaob", "-e", row.source)
		grep.Env, grep.Stdin = []string{"LC_ALL=C"}, strings.NewReader(row.text)
		out, _ := grep.Output() // it fails if it finds nothing
		at := -1
		if offset, _, found := strings.Cut(string(out), ":"); found {
			at, _ = strconv.Atoi(offset)
		}
		if at != row.at {
			t.Errorf("%s in %q: PCRE2 finds it at %d, not %d", row.source, row.text, at, row.at)
		}
	}
}

// TestRefused: what the engine would read with another meaning is an error.
func TestRefused(t *testing.T) {
	for source, want := range map[string]string{
		`(well`:         "missing closing )",
		`a\`:            `illegal \ at end of pattern`,
		`\((?R)?\)`:     "recursion is not supported",
		`(a)(?1)`:       "recursion is not supported",
		`(a)\g<1>`:      "recursion",
		`(?|(a)|(b))`:   "(?| is not supported",
		`a(*SKIP)(*F)`:  "verb",
		`\X`:            `\X is not supported`,
		`[\H]`:          `\H is not supported`,
		`(a)\k<nobody>`: "nobody",
	} {
		if _, err := Compile(source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", source, err, want)
		}
	}
}

// TestLimit: a search that would take for ever ends, and does not say that there is no match.
func TestLimit(t *testing.T) {
	re, err := Compile(`^(a|aa)+\1$`)
	if err != nil {
		t.Fatal(err)
	}
	if at, err := re.Index([]byte(strings.Repeat("a", 200) + "!")); !errors.Is(err, ErrLimit) {
		t.Errorf("at %d, %v", at, err)
	}
}

// FuzzSearch: no expression and no text causes a panic, and a match lies within the text.
func FuzzSearch(f *testing.F) {
	for _, row := range searches {
		f.Add(row.source, []byte(row.text))
	}
	f.Fuzz(func(t *testing.T, source string, text []byte) {
		re, err := Compile(source)
		if err != nil {
			return
		}
		if at, _ := re.Index(text); at < -1 || at > len(text) {
			t.Errorf("at %d", at)
		}
	})
}
