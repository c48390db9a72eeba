package cluster

import (
	"encoding/json"
	"strings"

	"github.com/solovip/solovip/status"
)

// Events returns what `solovip events` prints on the host with these flags.
func (h *Host) Events(flags ...string) string {
	h.tb.Helper()
	return h.network.run(append([]string{program(h.tb), "events", "--state-dir", h.Path("state")}, flags...)...)
}

// History returns the host's copy of the cluster's history.
func (h *Host) History() (story []status.Event) {
	h.tb.Helper()
	for line := range strings.Lines(h.Events("--json", "--merged")) {
		var e status.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			h.tb.Fatalf("%s: %v", line, err)
		}
		story = append(story, e)
	}
	return story
}
