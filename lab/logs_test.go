package lab_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/lab/report"
)

// restarting makes the log of n2 longer than a report shows it. The holder is n1.
var restarting = "scenario restarts\ntext n2 restarts\nsteps\n    begin n1\n" +
	strings.Repeat("    stop n2\n    await n2 ended within 20s\n    start n2\n    hold 1s\n", 2) +
	"expect keepalived\n    two-holders at-most 10s\n    holder "

func TestOnlyAFailedRunLeavesItsLogs(t *testing.T) {
	self := withKeepalived(t)
	tmp := t.TempDir()
	cmd := exec.CommandContext(t.Context(), self, "lab", "run", "--json", "--system", "keepalived")
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	for _, holder := range []string{"n1", "n2"} {
		file := filepath.Join(t.TempDir(), holder+".scenario")
		if err := os.WriteFile(file, []byte(restarting+holder+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		cmd.Args = append(cmd.Args, file)
	}
	var progress strings.Builder
	cmd.Stderr = &progress
	out, _ := cmd.Output() // the second run fails
	var runs []report.Run
	if err := json.Unmarshal(out, &runs); err != nil || len(runs) != 2 {
		t.Fatalf("%d runs, %v:\n%s", len(runs), err, &progress)
	}
	failed := runs[1].Result
	left, _ := filepath.Glob(tmp + "/*") // the pattern is well-formed
	if len(left) != 1 || left[0] != failed.Dir {
		t.Fatalf("the report names %q, and %q is left:\n%s", failed.Dir, left, &progress)
	}
	if _, err := os.Stat(filepath.Join(failed.Dir, "history.json")); err != nil {
		t.Error(err)
	}
	n2 := failed.Logs[1]
	whole, err := os.ReadFile(n2.Path)
	if err != nil || !strings.HasSuffix(string(whole), "\n"+strings.Join(n2.Tail, "\n")+"\n") {
		t.Errorf("want more in the file than the report's %d lines: %v\n%s", len(n2.Tail), err, whole)
	}
}
