package enrol

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/release"
)

// TestOffersJSON: a host of one release joins at a witness of another, and renews its certificate there.
func TestOffersJSON(t *testing.T) {
	o := release.Offers{}
	o.AddType("join request", joinRequest{})
	o.AddType("renew request", renewRequest{})
	o.AddType("answer", Host{})
	o.Check(t, "json-enrolment")
}
