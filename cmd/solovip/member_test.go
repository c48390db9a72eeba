package main

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/status"
)

// TestResetNamesTheDifference: a reset with an old file would drop members that came later.
func TestResetNamesTheDifference(t *testing.T) {
	t.Parallel()
	lb01, lb02, lb03 := status.Member{Name: "lb01", Address: "192.0.2.11"}, status.Member{Name: "lb02", Address: "192.0.2.12"}, status.Member{Name: "lb03", Address: "192.0.2.14"}
	s := status.Snapshot{Members: &status.Members{List: []status.Member{lb01, lb02}}}
	if got := resets(s); got != "" {
		t.Errorf("nothing changes, and it says %q", got)
	}
	s.Members.File = []status.Member{lb01, lb03}
	if got := resets(s); !strings.Contains(got, "Removed: lb02 (192.0.2.12). Added: lb03 (192.0.2.14).") {
		t.Errorf("it says %q", got)
	}
}
