package script

import (
	"fmt"
	"regexp"
	"strings"
)

// quotation matches what Said adds to an error, also after other errors have wrapped or copied its text.
var quotation = regexp.MustCompile(", after printing \u201c[^\u201d]*\u201d?")

// Said adds a line of a program's output to its error.
func Said(err error, line string) error {
	return fmt.Errorf("%w, after printing \u201c%s\u201d", err, strings.ReplaceAll(line, "\u201d", `"`))
}

// WithoutOutput returns the error without what Said has added, and whether there was any. Output may hold a password, so only the
// log of this host may have it.
func WithoutOutput(err error) (hadOutput bool, bare error) {
	if err == nil || !quotation.MatchString(err.Error()) {
		return false, err
	}
	return true, bareError{err}
}

type bareError struct{ whole error }

func (e bareError) Error() string { return quotation.ReplaceAllString(e.whole.Error(), "") }

func (e bareError) Unwrap() error { return e.whole }
