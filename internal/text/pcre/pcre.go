package pcre

import (
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/dlclark/regexp2/v2"
	"github.com/dlclark/regexp2/v2/syntax"
)

const (
	// timeLimit is how long a search may take.
	timeLimit = time.Second
	// stackLimit is how many numbers a search may keep for backtracking: 32 MiB.
	stackLimit = 4 << 20
)

// ErrLimit means that a search has ended without an answer.
var ErrLimit = errors.New("matching the regular expression takes more than a second, or too much memory: " +
	"avoid nested repetitions such as (a+)+, or check a smaller page")

// Regexp is a compiled expression. It is safe for concurrent use.
type Regexp struct{ engine *regexp2.Regexp }

// Compile compiles an expression. The flag (?D) stands for the option dollar_endonly, which has none in PCRE2.
// The error says what is wrong, and does not repeat the expression.
func Compile(source string) (*Regexp, error) {
	translated, err := translate(string(characters([]byte(source))))
	if err != nil {
		return nil, err
	}
	engine, err := regexp2.Compile(translated, regexp2.RE2, regexp2.OptionMaintainCaptureOrder(), regexp2.OptionMaxBacktrackingStackSize(stackLimit))
	if wrong, is := errors.AsType[*syntax.Error](err); is {
		return nil, fmt.Errorf(string(wrong.Code), wrong.Args...)
	} else if err != nil {
		return nil, err
	}
	engine.MatchTimeout = timeLimit
	return &Regexp{engine}, nil
}

// Index returns the offset in bytes at which the first match begins, or -1 if there is none. The only error is [ErrLimit].
func (re *Regexp) Index(text []byte) (int, error) {
	match, err := re.engine.FindRunesMatch(characters(text))
	if err != nil {
		return -1, ErrLimit
	}
	if match == nil {
		return -1, nil
	}
	at := 0
	for range match.RuneIndex {
		_, size := utf8.DecodeRune(text[at:])
		at += size
	}
	return at, nil
}

// characters decodes UTF-8. Any other byte becomes the character with its number, so \xfc finds that byte in a page in Latin-1.
func characters(text []byte) []rune {
	all := make([]rune, 0, len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if size == 1 {
			r = rune(text[0])
		}
		all, text = append(all, r), text[size:]
	}
	return all
}
