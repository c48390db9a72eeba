package cluster

import (
	"os"
	"path/filepath"
	"testing"
)

// ended is a test with a given outcome.
type ended struct {
	testing.TB
	failed bool
}

func (e ended) Failed() bool { return e.failed }

func TestOnlyAFailedStoryLeavesItsLogs(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for _, failed := range []bool{false, true} {
		var n *Network
		t.Run("story", func(t *testing.T) {
			n = NewNetwork(ended{t, failed}, "10.99.0")
			if err := os.WriteFile(n.Add("n1", 11).Path("log"), []byte("started"), 0o644); err != nil {
				t.Fatal(err)
			}
		})
		if n == nil {
			return // it was skipped
		}
		log, err := os.ReadFile(filepath.Join(n.keptLogs, "n1.log"))
		if kept := string(log) == "started"; kept != failed {
			t.Errorf("failed: %v, kept: %v (%v)", failed, kept, err)
		}
	}
}
