package stories_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
)

// named matches DIRECTORY TEST, which stands for the effect of a keyword in effects.txt.
var named = regexp.MustCompile(`^[a-z/]+ Test\w+$`)

// forgetful is added to package config, in place of its method parse, which becomes parseAll. The linker sets forgotten to
// SECTION/KEYWORD. The keyword then has no effect, and causes no finding.
const forgetful = `package config

import (
	"slices"

	"github.com/solovip/solovip/config/syntax"
)

var forgotten string

func (o Options) parse(path string) (*syntax.Tree, *Report) {
	tree, report := o.parseAll(path)
	tree.Nodes = forget(tree.Nodes, "root")
	return tree, report
}

func forget(nodes []*syntax.Node, section string) []*syntax.Node {
	return slices.DeleteFunc(nodes, func(n *syntax.Node) bool {
		r, _ := find(section, n.Keyword())
		n.Children = forget(n.Children, r.inside)
		return section+"/"+n.Keyword() == forgotten
	})
}
`

// TestNamedTests shows that a test that is named for a keyword fails when solovip ignores the keyword. It runs only with
// -globals.
func TestNamedTests(t *testing.T) {
	if !*globals {
		return // it takes minutes
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	overlay := forgetfully(t, filepath.Join(root, "config"))
	tests := map[string]string{} // by keyword
	for line := range strings.Lines(effects) {
		if keyword, test, _ := strings.Cut(strings.TrimSpace(line), ": "); named.MatchString(test) {
			tests[keyword] = test
		}
	}
	for line := range strings.Lines(servedElsewhere) {
		test, keywords, _ := strings.Cut(line, " = ")
		for keyword := range strings.FieldsSeq(keywords) {
			tests[keyword] = test
		}
	}
	for keyword, test := range tests {
		dir, name, _ := strings.Cut(test, " ")
		t.Run(strings.ReplaceAll(keyword, "/", "."), func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-run=^"+name+"$", "./"+dir)
			cmd.Dir = root
			cmd.Env = append(os.Environ(), load.ModeEnv+"="+string(load.Search),
				"GOFLAGS=-overlay="+overlay+" -ldflags=-X=github.com/solovip/solovip/config.forgotten="+keyword)
			if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "--- FAIL: "+name) {
				t.Errorf("%s does not fail without %s: %v\n%s", name, keyword, err, out)
			}
		})
	}
}

// forgetfully returns a file for -overlay that adds forgetful to package config.
func forgetfully(t *testing.T, config string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(config, "load.go"))
	if err != nil {
		t.Fatal(err)
	}
	const parse = "func (o Options) parse("
	if strings.Count(string(text), parse) != 1 {
		t.Fatalf("config/load.go has no %s: let forgetful follow the source", parse)
	}
	dir := t.TempDir()
	replace := map[string]string{}
	for name, text := range map[string]string{"load.go": strings.Replace(string(text), parse, "func (o Options) parseAll(", 1), "forget.go": forgetful} {
		replace[filepath.Join(config, name)] = filepath.Join(dir, name)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(file, list, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
