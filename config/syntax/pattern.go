package syntax

import (
	"regexp"
	"sync"
)

// Pattern returns a function that compiles an expression when it is first needed. Otherwise each process would do that at its start.
func Pattern(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}
