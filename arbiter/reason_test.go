package arbiter

import (
	"encoding/json"
	"testing"
)

// A node that gives a reason is barred, even if the reason has no code.
func TestReasonOfAReport(t *testing.T) {
	for sent, want := range map[string]ReasonCode{
		`{}`:                              "",
		`{"barred":"script chk is down"}`: ReasonOther,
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
