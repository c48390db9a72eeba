package status

import (
	"fmt"
	"strings"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
)

// Check is the result of a guard's health URL: at this node's own service, or at a VIP.
type Check struct {
	Guard  string              `json:"guard"`
	VIP    bool                `json:"vip"`            // the VIP was tried, by a backup or by its holder
	Target string              `json:"target"`         // the VIP and its port, or else the URL without user, password and query
	From   string              `json:"from,omitempty"` // the node that has asked; empty: no backup does
	Result arbiter.CheckResult `json:"result"`
	Why    string              `json:"why,omitempty"` // the error, why it was not checked, or that the answer is only a redirect
	AgeMS  int64               `json:"age_ms"`        // -1: there is no result
}

// String returns the result as in "answers at 10.0.0.100:80 (asked from lb02, 2 s ago)".
func (c Check) String() string {
	asked := fmt.Sprintf("(tested from %s, %s ago)", c.From, quote.Milliseconds(c.AgeMS))
	switch c.Result {
	case arbiter.Answers:
		return strings.TrimSuffix(fmt.Sprintf("answers at %s %s: %s", c.Target, asked, c.Why), ": ")
	case arbiter.Unsteady:
		return fmt.Sprintf("has just failed at %s: %s %s", c.Target, c.Why, asked)
	case arbiter.Fails:
		return fmt.Sprintf("FAILS at %s: %s %s", c.Target, c.Why, asked)
	case arbiter.NotChecked:
	}
	if c.From == "" {
		return fmt.Sprintf("not checked at %s: %s", c.Target, c.Why)
	}
	return fmt.Sprintf("not checked at %s from %s: %s", c.Target, c.From, c.Why)
}
