package syntax

import (
	"slices"
	"testing"
	"testing/fstest"
)

// TestOnly: the keyword is found however it comes about, and a file without it is not parsed.
func TestOnly(t *testing.T) {
	const keyword = "net_namespace"
	for text, brings := range map[string]bool{
		"net_namespace a":                      true,
		"include with":                         true,
		"include wi*":                          true,
		"include further":                      true,
		"@me include with":                     true,
		"a {\n} include with":                  true,
		"$I=include\n$I with":                  true,
		"$N=net_\n${N}namespace a":             true,
		"a {\n} $N=net_\n${N}namespace a":      true,
		"$N= \\\nb \\\nnet_\n${N}namespace a":  true,
		"~LST(n, net_) ${n}namespace a":        true,
		"a {\n} ~LST(n, net_) ${n}namespace a": true,
		"net_\u200bnamespace a":                true,
		"include without":                      false,
		"@other include with":                  false,
		"# net_namespace f\u00fcr sp\u00e4ter": false,
		"$PORT=80\nreal_server ::1 $PORT {\n}": false,
	} {
		opt := Options{ID: "me", Only: keyword, FS: fstest.MapFS{
			"main":    {Data: []byte("first {\n}\n" + text + "\nlast\n")},
			"further": {Data: []byte("a\ninclude with\n")},
			"with":    {Data: []byte("a\nb\nnet_namespace a\n")},
			"without": {Data: []byte("a\nb\n")},
		}}
		tree, _ := Parse("/main", opt)
		found := slices.ContainsFunc(tree.Nodes, func(n *Node) bool { return n.Keyword() == keyword })
		parsed := len(tree.Nodes) > 0
		if found != brings || parsed != brings {
			t.Errorf("%q: found %t, parsed %t, want %t", text, found, parsed, brings)
		}
	}
}
