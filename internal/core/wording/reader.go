package wording

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/core/quote"
	"github.com/solovip/solovip/status"
)

// The history of events is read on every member, so an event has to name its node, and cannot say "this node". This file words two such
// reasons. A node's "bar" is the reason why it may not hold a VIP, such as standby mode. The functions compare text, but only to avoid
// repeating a reason or wording it in two ways. No decision depends on that.

// OwnRelease returns the reason for a node's entry about its own release of a VIP. If that reason is the node's bar, it is reworded to name
// the node, because the peers record it in those words.
func OwnRelease(node string, why Phrase, barred arbiter.Reason) Phrase {
	if barred.Code != "" && why == Verbatim(barred.Text) {
		return Verbatim(quote.Reason(node, barred.Text))
	}
	return why
}

// WithBar appends the node's bar to vacancy, which is the reason why a VIP has no holder. It does not if the bar was also the reason for
// the last release, because the history has shown it already.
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
