package config

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/release"
)

// TestOffersKeywords takes the keywords from the table that the parser reads. Each is named by the blocks around it, as
// a file has them.
func TestOffersKeywords(t *testing.T) {
	o := release.Offers{}
	var add func(around, section string)
	add = func(around, section string) {
		for _, r := range sections()[section] {
			name := around + r.keyword
			o.Add(name)
			if r.state != "yes" {
				continue // it only has to stay known
			}
			o.Add(name, "has an effect")
			if r.args != "0" {
				o.Add(name, "with a value")
			}
			if r.args == "0" || r.args == "?" {
				o.Add(name, "without a value")
			}
			if r.block() {
				o.Add(name, "block")
				add(name+" ", r.inside)
			}
		}
	}
	add("", "root")
	o.Check(t, "keywords")
}
