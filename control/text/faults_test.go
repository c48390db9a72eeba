package text

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/golden"
)

// TestCommonFaults keeps the screens of the ten commonest faults. The snapshots are the output of `solovip status --json` on real daemons.
func TestCommonFaults(t *testing.T) {
	files, err := filepath.Glob("testdata/faults/*.json")
	if err != nil || len(files) < 10 {
		t.Fatalf("%d snapshots in testdata/faults, want at least 10: %v", len(files), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(file, ".json")
		t.Run(filepath.Base(name), func(t *testing.T) {
			screen := Summary(load(t, file), night, 80)
			golden.File(t, name+".summary", screen)
			if !strings.Contains(screen, "\nclients ") && !strings.Contains(screen, " holds the VIP\n") {
				t.Errorf("the screen says neither whether clients are served, nor who holds the VIP:\n%s", screen)
			}
		})
	}
}

// TestRunbookNamesPrintedLines checks that each labelled line to which the runbook points is on a screen of the golden files.
func TestRunbookNamesPrintedLines(t *testing.T) {
	runbook, err := os.ReadFile("../../docs/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	mentions := regexp.MustCompile("the `(\\w+)` line of `solovip (status|fence why)").FindAllStringSubmatch(string(runbook), -1)
	if len(mentions) < 3 {
		t.Fatalf("the runbook names %d lines, want at least 3", len(mentions))
	}
	patterns := map[string]string{"status": "testdata/*.summary", "fence why": "testdata/*.why"}
	for _, mention := range mentions {
		label := regexp.MustCompile(`(?m)^ *` + mention[1] + ` `)
		if !label.MatchString(readAll(t, patterns[mention[2]])) {
			t.Errorf("the runbook points to %s, but no such screen has that line", mention[0])
		}
	}
}

func readAll(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(content)
	}
	return all.String()
}
