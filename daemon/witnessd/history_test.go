package witnessd

import (
	"testing"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/status"
)

// While a pair migrates, the witness does not hear the node that runs keepalived. So it cannot know that nobody holds.
func TestWhoMayHoldUnheard(t *testing.T) {
	for name, c := range map[string]struct {
		member status.Heard
		may    bool
	}{
		"never heard":      {status.Heard{}, true},
		"heard":            {status.Heard{Fresh: true}, false},
		"stopped in order": {status.Heard{Report: arbiter.Report{Leaving: true}}, false},
		"another witness":  {status.Heard{Report: arbiter.Report{Witness: true}}, false},
	} {
		if got := mayHoldUnheard(c.member); got != c.may {
			t.Errorf("%s: may hold is %t", name, got)
		}
	}
}
