package wording

import (
	"strings"

	"github.com/solovip/solovip/internal/text/shellword"
)

// ForClaim completes advice that was written for all claims, so that its `solovip take` can be typed as printed.
func ForClaim(advice, claim string) string {
	return strings.ReplaceAll(advice, "solovip take GROUP", "solovip take "+shellword.Quote(claim))
}
