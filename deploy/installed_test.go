package deploy

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestPackageUpgrade runs the package's script with functions in place of the programs that it calls.
func TestPackageUpgrade(t *testing.T) {
	text, err := os.ReadFile("package/installed.sh")
	if err != nil {
		t.Fatal(err)
	}
	script := strings.NewReplacer("/run/systemd/system", "/", "systemd-sysusers", "true").Replace(string(text))
	const programs = `
		systemctl() { echo "$*"; }
		solovip() { printf '"holders": [\n %s ]' "${holders-\"lb01\"}"; return $exits; }
		cat() { echo 1; }
		kill() { $lives; }
	`
	const restart = "try-restart solovip-witness.service"
	for name, row := range map[string]struct{ host, want, never string }{
		"all is well":             {"exits=0", restart, "previous version"},
		"the node refuses":        {"exits=1 lives=true", "keeps its VIPs", "has exited"},
		"the node is gone":        {"exits=1 lives=false", "has exited", "keeps its VIPs"},
		"the witness is needed":   {"exits=3", "the witness was not restarted", restart},
		"nobody holds a VIP":      {"exits=3 holders=", restart, "not restarted"},
		"the witness cannot tell": {"exits=1", restart, "not restarted"},
	} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", row.host+programs+script, "sh", "configure", "1.0").CombinedOutput()
		isRight := strings.Contains(string(out), row.want) && !strings.Contains(string(out), row.never)
		if err != nil || !isRight {
			t.Errorf("%s: %v, want %q and not %q in:\n%s", name, err, row.want, row.never, out)
		}
	}
}
