package arbiter

import (
	"encoding/json"
	"testing"
)

// TestReasonOfAReport: a code outweighs the text, which is read only if an older member has sent no code.
func TestReasonOfAReport(t *testing.T) {
	for sent, want := range map[string]ReasonCode{
		`{}`:                                  "",
		`{"barred":"the daemon is stopping"}`: ReasonStopping,
		`{"barred":"the previous run of this node made a promise by which another node may hold: wait another 3s"}`: ReasonWaiting,
		`{"barred":"script chk is down"}`:                            ReasonOther,
		`{"barred":"shutting down","barred_code":"stopping"}`:        ReasonStopping,
		`{"barred":"start: wait another day","barred_code":"other"}`: ReasonOther,
	} {
		var c ClaimReport
		if err := json.Unmarshal([]byte(sent), &c); err != nil {
			t.Fatal(err)
		}
		if got := c.Reason(); got.Code != want || got.Text != c.Barred {
			t.Errorf("%s: %+v, want code %q", sent, got, want)
		}
	}
}
