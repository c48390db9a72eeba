package tidy

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strings"
)

// pure has the packages that open nothing, start nothing, read no clock, use no randomness and log nothing. As with the go command,
// a name that ends with /... includes all packages below that folder.
var pure = []string{ //nolint:gochecknoglobals // a table
	"node/...", "status/...", "arbiter/...", "health/...",
	"fencing", "witness", "witness/bucket", "witness/contact", "checks", "checks/bfd", "lvs", "vrrp", "vrrp/holding",
	"control/text", "daemon/mesh/fresh", "cmd/internal/preset", "lab/scenario", "lab/verify",
	"internal/disk/format", "internal/text/nearest", "internal/text/quote", "internal/text/shellword",
}

// harmless has the packages of the standard library that a pure package may import.
var harmless = []string{ //nolint:gochecknoglobals // a table
	"bytes", "cmp", "container/heap", "crypto/hmac", "crypto/sha256", "embed", "encoding/binary", "encoding/hex", "encoding/json",
	"errors", "fmt", "hash/crc32", "iter", "maps", "math", "math/bits", "net/netip", "net/url", "reflect", "slices", "sort", "strconv",
	"strings", "time", "unicode", "unicode/utf8",
}

// effect matches the functions of those packages that use a clock or the terminal.
var effect = regexp.MustCompile(`^(time\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)|fmt\.(Print|Scan)(f|ln)?)$`)

// Pure returns the folders of the pure packages, as patterns for the go command.
func Pure() []string { return slices.Clone(pure) }

func isPure(pkg string) bool {
	return slices.ContainsFunc(pure, func(pattern string) bool {
		folder, whole := strings.CutSuffix(pattern, "/...")
		return pkg == folder || (whole && strings.HasPrefix(pkg, folder+"/"))
	})
}

// pureStaysPure finds what pure packages may not use, except in their tests.
func pureStaysPure(t *Tree) (found []Finding) {
	for _, s := range t.Go {
		if s.Test || !isPure(s.Dir) {
			continue
		}
		for n := range ast.Preorder(s.AST) {
			if what := impurity(n); what != "" {
				found = append(found, Finding{Path: s.Path, Line: t.line(n.Pos()), Text: fmt.Sprintf(
					"%s is pure and may not use %s: take an event and the time, and return actions for the daemon", s.Dir, what)})
			}
		}
	}
	return found
}

// impurity names what a piece of code uses that a pure package may not, or returns "".
func impurity(n ast.Node) string {
	switch n := n.(type) {
	case *ast.GoStmt:
		return "goroutines"
	case *ast.ChanType:
		return "channels"
	case *ast.ImportSpec:
		pkg, ours := strings.CutPrefix(importPath(n), Module+"/")
		if allowed := (ours && isPure(pkg)) || slices.Contains(harmless, pkg); !allowed {
			return "package " + pkg
		}
	case *ast.SelectorExpr:
		if pkg, is := n.X.(*ast.Ident); is && effect.MatchString(pkg.Name+"."+n.Sel.Name) {
			return pkg.Name + "." + n.Sel.Name
		}
	}
	return ""
}
