package guard

import (
	"cmp"
	"strings"
)

// Warning is trouble that a role command reports beside the role. A restart would not end it, so the service is left alone.
type Warning struct{ Guard, Text, Remedy string }

// The beginnings of the lines in which a role command says so. Other programs print "warning:" for anything.
const (
	warningLine = "solovip-warning:"
	remedyLine  = "solovip-remedy:"
)

// warningIn returns the first warning in the output of a command; nil: there is none.
func warningIn(guard string, said []string) *Warning {
	w := Warning{Guard: guard}
	for _, line := range said {
		if text, is := strings.CutPrefix(line, warningLine); is {
			w.Text = cmp.Or(w.Text, strings.TrimSpace(text))
		} else if text, is := strings.CutPrefix(line, remedyLine); is {
			w.Remedy = cmp.Or(w.Remedy, strings.TrimSpace(text))
		}
	}
	if w.Text == "" {
		return nil
	}
	return &w
}

// Warnings returns what the role commands have reported in their last answers. It does not block.
func (s *Set) Warnings() (all []Warning) {
	for _, g := range s.all() {
		if r, is := g.driver.(*role); is {
			if w := r.warning.Load(); w != nil {
				all = append(all, *w)
			}
		}
	}
	return all
}
