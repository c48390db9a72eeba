package tidy

import (
	"fmt"
	"go/ast"
	"slices"
)

// pure has the packages that open nothing, start nothing, read no clock, use no randomness and log nothing. The linter checks what
// they import and call: .golangci.yml has the same list.
var pure = []string{ //nolint:gochecknoglobals // a table
	"arbiter", "bfd", "checks", "control/text", "fencing", "health", "holding", "internal/bucket", "internal/core/quote",
	"internal/core/contact",
	"internal/core/diagnose", "internal/core/grant", "internal/core/membership", "internal/core/stopvote",
	"internal/core/tokens", "internal/core/trust", "internal/core/backoff", "internal/core/damping",
	"internal/core/readiness", "internal/core/service",
	"internal/format", "internal/nearest", "internal/core/tracking", "internal/core/watchdog", "internal/core/wording",
	"internal/core/healthcheck", "internal/core/standing", "internal/core/pacing", "internal/core/preset",
	"internal/core/timeline",
	"internal/shellword", "internal/succession", "lab/scenario", "lab/verify", "lvs", "mesh/fresh", "node", "permission", "status", "vrrp", "witness",
}

// Pure returns the folders of the pure packages.
func Pure() []string { return slices.Clone(pure) }

// pureStaysPure finds goroutines and channels in pure packages, except in their tests.
func pureStaysPure(t *Tree) (found []Finding) {
	for _, s := range t.Go {
		if s.Test || !slices.Contains(pure, s.Dir) {
			continue
		}
		add := func(n ast.Node, what, remedy string) {
			found = append(found, Finding{Path: s.Path, Line: t.line(n.Pos()), Text: fmt.Sprintf("%s is pure and may not use %s: %s", s.Dir, what, remedy)})
		}
		for n := range ast.Preorder(s.AST) {
			switch n.(type) {
			case *ast.GoStmt:
				add(n, "goroutines", "return an action; the shell starts what has to run beside it")
			case *ast.ChanType:
				add(n, "channels", "take an event and return actions")
			}
		}
	}
	return found
}
