package wording

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/quote"
)

// Phrase is a code with its subjects. Two phrases are equal if those are, whatever their words. The zero Phrase says nothing.
type Phrase struct {
	entry    *Entry
	subjects [4]any // their types are those of the entry's constructor
}

// IsZero reports whether the phrase says nothing.
func (p Phrase) IsZero() bool { return p.entry == nil }

// String returns the phrase in words; empty for the zero Phrase.
func (p Phrase) String() string {
	switch {
	case p.IsZero():
		return ""
	case p.entry.Subjects == 0: // most reasons are such, and a node words them at each step
		return p.entry.Format
	}
	subjects := p.subjects
	for i, subject := range subjects {
		if d, is := subject.(time.Duration); is {
			subjects[i] = quote.Duration(d)
		}
	}
	return fmt.Sprintf(p.entry.Format, subjects[:p.entry.Subjects]...)
}

// Err returns the phrase as the refusal of a command.
func (p Phrase) Err() error { return errors.New(p.String()) }

// Reason returns the phrase as reports carry it, with the class by which other members decide.
func (p Phrase) Reason(class arbiter.ReasonCode) arbiter.Reason {
	return arbiter.Because(class, p.String())
}

// verbatim is the entry of Verbatim.
var verbatim = &Entry{Format: "%s", Subjects: 1} //nolint:gochecknoglobals // a constant

// Verbatim passes on text from elsewhere, such as a name, an error or the arbiter's verdict. Empty text gives the zero Phrase.
func Verbatim(text string) Phrase {
	if text == "" {
		return Phrase{}
	}
	return Phrase{verbatim, [4]any{text}}
}

// AllOf returns names as in "a and b".
func AllOf(names []string) string { return strings.Join(names, " and ") }

// AnyOf returns names as in "a or b".
func AnyOf(names []string) string { return strings.Join(names, " or ") }

// Together returns the services of one resource group, as in "a with b".
func Together(names []string) string { return strings.Join(names, " with ") }

// WithoutBackticks returns a phrase for the text of a problem, which marks no commands.
func WithoutBackticks(text string) string { return strings.ReplaceAll(text, "`", "") }
