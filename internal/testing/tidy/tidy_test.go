package tidy

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestTree applies the rules to this repository.
func TestTree(t *testing.T) {
	tree, err := Load(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	if len(tree.Go) < 50 || len(tree.Text) < 3 {
		t.Fatalf("%d Go files and %d others: this is not the repository's root", len(tree.Go), len(tree.Text))
	}
	for _, c := range Checks() {
		t.Run(c.Name, func(t *testing.T) {
			for _, f := range c.Run(tree) {
				t.Error(f)
			}
		})
	}
}

// After a package has moved, a stale name in the list would leave that package unchecked.
func TestPurePackagesExist(t *testing.T) {
	for _, pattern := range pure {
		if _, err := os.Stat("../../../" + strings.TrimSuffix(pattern, "/...")); err != nil {
			t.Error(err)
		}
	}
}

// good is a tree that breaks no rule.
func good() map[string]string {
	tree := map[string]string{
		"arbiter/doc.go":            "// Package arbiter decides.\npackage arbiter\n",
		"arbiter/a.go":              "package arbiter\n\nimport \"time\"\n\n// Decide decides.\nfunc Decide(now time.Time) time.Time { return now }\n",
		"node/doc.go":               "// Package node is a node.\npackage node\n",
		"node/n.go":                 "package node\n\nimport \"github.com/solovip/solovip/arbiter\"\n\nvar _ = arbiter.Decide\n",
		"deploy/examples/lb01.conf": "global_defs {\n}\n",
	}
	for _, p := range shipped {
		tree[p] = "# Title\n"
	}
	tree["README.md"] = "# Solo VIP (v1)\n\n[a](docs/internals/architecture.md#title) [b](docs) [c](LICENSE) " +
		"[d](#solo-vip-v1) [e](https://example.org/x)\n"
	return tree
}

func load(t *testing.T, files map[string]string) *Tree {
	t.Helper()
	root := fstest.MapFS{}
	for p, text := range files {
		root[p] = &fstest.MapFile{Data: []byte(text)}
	}
	tree, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

func TestGoodTreePasses(t *testing.T) {
	tree := load(t, good())
	for _, c := range Checks() {
		for _, f := range c.Run(tree) {
			t.Errorf("%s: %v", c.Name, f)
		}
	}
}

// TestEachCheckCanFail breaks the good tree in one place at a time. The matching check has to find exactly that,
// and has to name the remedy.
func TestEachCheckCanFail(t *testing.T) {
	for _, c := range []struct {
		name, check, path, text string // the file to add or replace; empty text: remove it
		want                    string
	}{
		{"upwards", "imports point downwards", "arbiter/b.go", "package arbiter\n\nimport _ \"github.com/solovip/solovip/node\"\n", "arbiter/b.go:3: arbiter may not import node"},
		{
			"upwards from a folder", "imports point downwards", "internal/host/h/h.go",
			"package h\n\nimport _ \"" + Module + "/daemon/probes/track\"\n", "internal/host/h may not import daemon/probes/track",
		},
		{
			"a word of the source code", "messages use the manual's terms", "arbiter/b.go",
			"package arbiter\n\nconst a, b = \"no load balancer has --claim\", \"nobody holds the claim\"\n",
			`arbiter/b.go:3: "claim" is a word of the source code`,
		},
		{"new package", "imports point downwards", "util/u.go", "package util\n", "util/u.go: package util is in no layer"},
		{"goroutine", "pure packages stay pure", "arbiter/b.go", "package arbiter\n\nfunc f() { go f() }\n", "may not use goroutines"},
		{"clock", "pure packages stay pure", "node/b.go", "package node\n\nvar now = time.Now\n", "may not use time.Now"},
		{"files", "pure packages stay pure", "node/part/b.go", "package part\n\nimport \"os\"\n", "may not use package os"},
		{"adapter", "pure packages stay pure", "node/b.go", "package node\nimport \"" + Module + "/vrrp/vip\"\n", "package vrrp/vip"},
		{"channel", "pure packages stay pure", "arbiter/b.go", "package arbiter\n\nvar c chan int\n", "may not use channels"},
		{"sentence", "node words nothing", "node/b.go", "package node\n\nconst why = \"it is down\"\n", "node/b.go:3: a sentence"},
		{"dash", "Go files are ASCII", "arbiter/b.go", "package arbiter\n\n// a \u2013 b\n", "arbiter/b.go:3: U+2013"},
		{"later", "nothing is left for later", "Makefile", "# TO" + "DO: all\n", "Makefile:1: TO" + "DO: do it now"},
		{"home", "no path of a developer's machine", "docs/operations.md", "see /ho" + "me/me/x\n", "docs/operations.md:1: /ho" + "me/ is a path of one machine"},
		{"link", "links lead somewhere", "README.md", "[a](docs/nothing.txt)\n", "README.md:1: the link docs/nothing.txt leads nowhere"},
		{"anchor", "links lead somewhere", "README.md", "[a](docs/operations.md#nothing)\n", "docs/operations.md has no such heading"},
		{"document in a comment", "links lead somewhere", "arbiter/b.go", "package arbiter\n\n// See do" + "cs/nothing.md.\n", "arbiter/b.go:3: there is no do" + "cs/nothing.md"},
		{"named test", "tests that documents name are there", "docs/operations.md", "`Test" + "Nothing` and `Test" + "Not...`\n", "docs/operations.md:1: there is no Test" + "Nothing"},
		{"sample", "what is shipped is there", "deploy/examples/lb01.conf", "", "deploy/examples: holds no sample configuration"},
		{"unit", "what is shipped is there", "deploy/systemd/solovip.service", "", "deploy/systemd/solovip.service: is not there"},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := good()
			if c.text == "" {
				delete(files, c.path)
			} else {
				files[c.path] = c.text
			}
			i := slices.IndexFunc(Checks(), func(k Check) bool { return k.Name == c.check })
			if i < 0 {
				t.Fatalf("there is no check %q", c.check)
			}
			found := Checks()[i].Run(load(t, files))
			if len(found) == 0 || !strings.Contains(found[0].String(), c.want) {
				t.Errorf("found %v, want %q", found, c.want)
			}
		})
	}
}
