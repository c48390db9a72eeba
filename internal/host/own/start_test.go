package own_test

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/host/own"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/deadfs"
)

// A script on a disk that hangs does not stop the process that starts it. If it did, so would this test.
func TestStartFromADiskThatHangs(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), deadfs.Mount(t)+"/check")
	go func() { _ = own.Start(cmd) }() // it ends with the test
	await.That(t, "the start waits for the disk", func() bool {
		runtime.GC()
		stacks := make([]byte, 1<<20)
		for one := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			if strings.Contains(one, "own.readHead") && strings.Contains(one, "[syscall") {
				return true
			}
		}
		return false
	})
}
