package wording

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/quote"
	"github.com/solovip/solovip/status"
)

// Events are read on all members, so they name the node that they are about. The functions here compare text, but only so that a reader
// gets one reason once, and in the same words on each member.

// OwnRelease says why a node has released a VIP. If its bar is the reason, the peers have that from its report, and word it this way.
func OwnRelease(node string, why Phrase, barred arbiter.Reason) Phrase {
	if barred.Code != "" && why == Verbatim(barred.Text) {
		return Verbatim(quote.Reason(node, barred.Text))
	}
	return why
}

// WithBar adds to the reason of a vacancy what bars the node, unless that was the reason of the last release.
func WithBar(vacancy, lastRelease Phrase, node string, barred arbiter.Reason) Phrase {
	if barred.Code == "" {
		return vacancy
	}
	bar := quote.Reason(node, barred.Text)
	if bar == status.Named(lastRelease.String(), node) {
		return vacancy
	}
	return Both(vacancy.String(), bar)
}
