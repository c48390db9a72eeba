package wording

import (
	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/text/quote"
	"github.com/solovip/solovip/status"
)

// The history of events is read on every member, so an event has to name its node, and cannot say "this node". This file words two such
// reasons. A node's "bar" is the reason why it may not hold a VIP, such as standby mode. The functions compare text, but only to avoid
// repeating a reason or wording it in two ways. No decision depends on that.

// OwnRelease returns the reason that the history gives for a node's own release of a VIP. It returns the argument why unchanged, unless
// that is the node's bar, in which case "this node is in standby mode" becomes "n1 is in standby mode". The peers record the same release
// in the second form, and one move should not appear with two wordings.
func OwnRelease(node string, why Phrase, barred arbiter.Reason) Phrase {
	if barred.Code != "" && why == Verbatim(barred.Text) {
		return Verbatim(quote.Reason(node, barred.Text))
	}
	return why
}

// WithBar extends vacancy, the reason why a VIP has no holder, by the reason why this node does not step in, as in "n2 became unreachable;
// n1 is in standby mode". It leaves the bar out if that was also the reason for the last release, because the history has shown it already.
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
