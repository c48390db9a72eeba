package lab

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/release"
	"github.com/solovip/solovip/lab/scenario"
)

func TestOffersJSON(t *testing.T) {
	o := release.Offers{}
	o.AddType("lab list --json", scenario.Shipped())
	o.AddType("lab run --json", new(program).reports())
	o.Check(t, "json-lab")
}
