package deploy

import (
	"os/exec"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
)

func TestShellcheckOfThePostgreSQLSample(t *testing.T) {
	needs.Programs(t, "shellcheck")
	if out, err := exec.CommandContext(t.Context(), "shellcheck", "-xaP", "postgresql", "postgresql/solovip-postgresql").CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
