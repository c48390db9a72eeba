package permission_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/compute"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestModelOfThePartingVote has spin search the model of rule S35. It has no error, and one as soon as any condition is dropped.
func TestModelOfThePartingVote(t *testing.T) {
	compute.Take(t)
	needs.Programs(t, "spin", "gcc")
	model, err := os.ReadFile("../../docs/internals/parting-vote.pml")
	if err != nil {
		t.Fatal(err)
	}
	broken := map[string]bool{"NOTICE=1": false, "NOTICE=0": false}
	for condition := 1; condition <= 10; condition++ {
		broken[fmt.Sprint("DROP=", condition)] = true
	}
	incomplete := regexp.MustCompile(`Search not completed|max search depth too small`)
	for variant, isBroken := range broken {
		t.Run(variant, func(t *testing.T) {
			spin := exec.CommandContext(t.Context(), "spin", "-D"+variant, "-run", "model.pml")
			spin.Dir = t.TempDir()
			if err := os.WriteFile(filepath.Join(spin.Dir, "model.pml"), model, 0o600); err != nil {
				t.Fatal(err)
			}
			out, err := spin.CombinedOutput()
			proved := strings.Contains(string(out), "errors: 0") && !incomplete.Match(out)
			refuted := strings.Contains(string(out), "assertion violated")
			if refuted != isBroken || proved == isBroken {
				t.Errorf("want an error in the model: %t. spin ends with %v:\n%s", isBroken, err, out)
			}
		})
	}
}
