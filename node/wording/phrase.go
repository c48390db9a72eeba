package wording

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
)

// This file defines Phrase, the form in which a node passes a reason around before it is logged or shown, and has helpers to join names.

// Phrase is a sentence of the catalog together with the values to fill in, its subjects. Phrases can be compared with ==, which compares
// the catalog entry and the subjects, so rewording a sentence never changes the result. The zero Phrase is an empty text.
type Phrase struct {
	entry    *Entry
	subjects [4]any // their types are those of the entry's constructor
}

// IsZero reports whether the phrase says nothing.
func (p Phrase) IsZero() bool { return p.entry == nil }

// String returns the phrase's text, or "" for the zero Phrase. Durations are formatted as on all other screens.
func (p Phrase) String() string {
	switch {
	case p.IsZero():
		return ""
	case p.entry.Subjects == 0: // the common case, which a node needs for every event, so it avoids Sprintf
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

// Err returns the phrase's text as an error, for refusing a command.
func (p Phrase) Err() error { return errors.New(p.String()) }

// Reason returns the phrase in the form that is sent to other members. They show its text, but base their decisions only on class.
func (p Phrase) Reason(class arbiter.ReasonCode) arbiter.Reason {
	return arbiter.Because(class, p.String())
}

// verbatim is the entry of Verbatim.
var verbatim = &Entry{Format: "%s", Subjects: 1} //nolint:gochecknoglobals // a constant

// Verbatim wraps text from elsewhere, such as a name or an error message, in a Phrase. An empty text gives the zero Phrase.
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

// Together joins the names of one resource group's services, as in "a with b".
func Together(names []string) string { return strings.Join(names, " with ") }

// WithoutBackticks removes the backquotes around commands, for a text that becomes part of a problem in the status.
func WithoutBackticks(text string) string { return strings.ReplaceAll(text, "`", "") }
