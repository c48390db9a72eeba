package planted_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/lab/planted"
)

// TestEditsFollowTheSource finds a bug that can no longer be planted, without the minutes that building them all takes.
func TestEditsFollowTheSource(t *testing.T) {
	for _, bug := range planted.Bugs {
		for _, e := range bug.Edits {
			text, err := os.ReadFile(filepath.Join("../..", e.File))
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(text), e.Old); n != 1 {
				t.Errorf("%s: %s has this %d times, not once; let the planted bug follow the source:\n%s", bug.Name, e.File, n, e.Old)
			}
		}
	}
}
