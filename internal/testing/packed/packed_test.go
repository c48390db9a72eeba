package main

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
)

func TestRules(t *testing.T) {
	widest := "\t" + strings.Repeat("/", maxColumns-4)
	for code, broken := range map[string]rule{
		widest:                           "",
		widest + "/":                     longLine,
		"if m.state = 1; ok {}":          fieldInIf,
		"if err, m.why = f(); ok {}":     fieldInIf,
		"if a {} else if m.n++; ok {}":   fieldInIf,
		"if (*m.seen)[k] += 1; ok {}":    fieldInIf,
		"if delete(m, k); ok {}":         callInIf,
		"if err := m.f(); err != nil {}": "",
		"if err = m.f(); m.g() {}":       "",
		"x = a && b || c":                mixed,
		"f(a || b || c && d)":            mixed,
		"x = (a && b) || (c && d)":       "",
		"x = a && (b || c) && d":         "",
		`x = "a && b || c"`:              "",
	} {
		var want []finding
		if broken != "" {
			want = []finding{{"a.go", 3, broken}}
		}
		got, err := check("a.go", "package a\nfunc f() {\n"+code+"\n}\n", wholeFile())
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v; want %v", code, got, err, want)
		}
	}
}

const history = `git init -q
for name in changed renamed deleted; do printf 'package a\nvar %s = a && b || c\n' $name >$name.go; done
git add .
git -c user.name=test -c user.email=test@example.com commit -qm first
git mv renamed.go other.go
mv deleted.go untracked_test.go
echo 'var more = a || b && c' >>changed.go
`

func TestOnlyNewLinesCount(t *testing.T) {
	needs.Programs(t, "git")
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	if out, err := exec.Command("sh", "-ec", history).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	want := []finding{{"changed.go", 3, mixed}, {"untracked_test.go", 2, mixed}}
	if got, err := since(t.Context(), "HEAD"); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if _, err := since(t.Context(), "missing"); err == nil {
		t.Error("a commit that the history lacks lets everything pass")
	}
}
