package lab_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
	"github.com/solovip/solovip/lab/scenario"
)

// Real daemons fill the table, and a safe mode that has two holders fails the command. To get one, the nodes run mode vrrp under
// its name.
func TestEverydayTable(t *testing.T) {
	load.SearchOnly(t, load.Scenario)
	withKeepalived(t)
	needs.Root(t)
	file := filepath.Join(t.TempDir(), "unsafe.scenario")
	solovip, err := cluster.Binary()
	if err != nil {
		t.Fatal(err)
	}
	unsafe, _ := scenario.Find("everyday-adverts-dropped")
	unsafe.Name, unsafe.Begin = "unsafe", scenario.VRRP
	if err := os.WriteFile(file, []byte(scenario.Print(unsafe)), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err = command(&out).Run([]string{
		"solovip", "lab", "run", "--everyday", "--binary", solovip, "--repeat", "1", "--window", "8s", "--system", "keepalived,lease",
		"everyday-calm", "everyday-slow-witness-power", file, // a fault may come before the first reading of the status
	})
	if coder, ok := errors.AsType[cli.ExitCoder](err); !ok || coder.ExitCode() != 1 {
		t.Errorf("%v, want exit status 1", err)
	}
	const some, figure = `[1-9]\d*\.\d`, `\d+\.\d`
	for _, row := range []string{
		`everyday-slow-witness-power +` + some + ` / ` + figure + ` +` + some + ` / 0\.0`,
		`unsafe +` + figure + ` / ` + some + ` +` + figure + ` / ` + some + ` FAIL`,
		`status OK before any fault .* [1-9]\d* of \d+$`,
	} {
		if !regexp.MustCompile(`(?m)^` + row).MatchString(out.String()) {
			t.Errorf("no row %s in:\n%s", row, out.String())
		}
	}
}
