package control

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/release"
)

// TestOffersJSON takes requests and answers from the table that the daemons serve. Which daemon serves which route is
// tested in cmd/solovip.
func TestOffersJSON(t *testing.T) {
	o := release.Offers{}
	for _, r := range Routes() {
		name := r.Method + " " + r.Path
		for parameter := range r.Query {
			o.Add(name + " query " + parameter)
		}
		if r.Body != nil {
			o.AddType(name+" request", r.Body)
		}
		o.AddType(name+" answer", r.Answer)
	}
	o.AddType("refusal", Refusal{})
	o.AddType("refusal of a node that takes no part yet", excuse{})
	o.Check(t, "json-api")
}
