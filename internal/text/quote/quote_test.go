package quote_test

import (
	"testing"

	"github.com/solovip/solovip/internal/text/quote"
)

func TestQuotes(t *testing.T) {
	for want, got := range map[string]string{
		"lb02 is fenced":                 quote.Reason("lb02", "this node is fenced"),
		"on lb02 eth0 is down":           quote.Reason("lb02", "eth0 is down"),
		"lb02 is unreachable":            quote.Problem("on ", "lb02", "it is unreachable"),
		"lb02's disk is full":            quote.Problem("on ", "lb02", "its disk is full"),
		"On lb02 items is in FAULT":      quote.Problem("On ", "lb02", "items is in FAULT"),
		"it is off, so a fails":          quote.WithConsequence("it is off", "a fails"),
		"it is off, so a fails, and b's": quote.WithConsequence("it is off, so a fails", "b's"),
		"web.service":                    quote.Unit("start web.service: db.service is masked"),
		"":                               quote.Unit("exit status 1"),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
