package quote

import (
	"strings"
	"testing"
	"time"
)

func TestSteps(t *testing.T) {
	for remedy, want := range map[string]string{
		"":                                   "",
		"df -h; then free the disk":          "df -h|then free the disk",
		"solovip take 'a; b'; wait":          "solovip take 'a; b'|wait",
		"check the host's port (a; b); wait": "check the host's port (a; b)|wait",
	} {
		if got := strings.Join(Steps(remedy), "|"); got != want {
			t.Errorf("the steps of %q are %q, want %q", remedy, got, want)
		}
	}
}

func TestDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		250 * time.Millisecond:  "250 ms",
		8033 * time.Millisecond: "8.0 s",
		44 * time.Second:        "44 s",
		2 * time.Minute:         "2 min",
		130 * time.Second:       "2 min 10 s",
		185 * time.Minute:       "3 h 5 min",
		52 * time.Hour:          "2 d 4 h",
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v is written as %q, want %q", d, got, want)
		}
	}
}

func TestProblemNamesTheMember(t *testing.T) {
	for text, want := range map[string]string{
		"it is in standby mode":        "n2 is in standby mode",
		"this node is in standby mode": "n2 is in standby mode",
		"this node's timing differs":   "n2's timing differs",
		"n2 is unreachable":            "n2 is unreachable",
		"script web is down":           "on n2 script web is down",
	} {
		if got := Problem("on ", "n2", text); got != want {
			t.Errorf("%q is quoted as %q, want %q", text, got, want)
		}
	}
}
