package stories_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// TestPlainFileBearsAStall: the worker of a plain keepalived.conf stands still for less than one advert. It is not killed.
func TestPlainFileBearsAStall(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.94.0")
	m := b.machine("n1", 11)
	slow := strings.NewReplacer("advert_int 0.5", "advert_int 30\n    state MASTER").Replace(quickNode)
	m.solovip(m.write("a.conf", fmt.Sprintf(slow, 255), 0o644)) // an owner begins as master
	b.await(await.Patience, "n1 has it", func() bool { return m.has("10.94.0.100", "") && m.told("-> MASTER") == 1 }, m)
	m.command("status") // the loop has had a turn
	worker := m.worker()
	if err := syscall.Kill(worker, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	b.never(4*time.Second, "the worker is killed", func() bool { return !lives(worker) }, m)
	if err := syscall.Kill(worker, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	m.stop()
}
