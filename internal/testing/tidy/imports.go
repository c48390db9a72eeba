package tidy

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
)

// layers has the top-level folders with Go code, the lowest first. Except in tests, a folder may import only itself and those before it.
var layers = []string{ //nolint:gochecknoglobals // a table
	"internal", "health", "arbiter", "vrrp", "config", "lvs", "checks", "witness", "fencing", "status", "control", "node", "daemon",
	"lab", "cmd", "deploy",
}

// layerOf returns the position in layers of the top-level folder that contains a package, or -1.
func layerOf(pkg string) int {
	top, _, _ := strings.Cut(pkg, "/")
	return slices.Index(layers, top)
}

func importPath(spec *ast.ImportSpec) string { return strings.Trim(spec.Path.Value, "\"`") }

func importsPointDownwards(t *Tree) (found []Finding) {
	for _, s := range t.Go {
		if s.Test {
			continue
		}
		if layerOf(s.Dir) < 0 {
			found = append(found, Finding{Path: s.Path, Text: "package " + s.Dir + " is in no layer: " +
				"move it into one of the folders that docs/internals/architecture.md lists"})
		}
		for _, spec := range s.AST.Imports {
			if pkg, ours := strings.CutPrefix(importPath(spec), Module+"/"); ours && layerOf(pkg) > layerOf(s.Dir) {
				found = append(found, Finding{Path: s.Path, Line: t.line(spec.Pos()), Text: fmt.Sprintf(
					"%s may not import %s, which is in a higher layer: pass in what is needed, or move the code", s.Dir, pkg)})
			}
		}
	}
	return found
}
