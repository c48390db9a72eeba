package stories_test

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/solovip/solovip/internal/testing/await"
)

// quickNode lets a master be silent for 1.8 s. On a busy machine it can be late by a second.
const quickNode = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    version 3
    priority %d
    advert_int 0.5
    virtual_ipaddress {
        10.94.0.100/24
    }
}
`

// TestFrozenBackupHearsFirst freezes the backup in mode vrrp for longer than a master may be silent. The master's
// adverts are waiting when the backup continues. It must read them before it looks at the clock: plain VRRP asks nobody.
func TestFrozenBackupHearsFirst(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.94.0")
	n1, n2 := b.machine("n1", 11), b.machine("n2", 12)
	n1.solovip(n1.write("a.conf", fmt.Sprintf(quickNode, 150), 0o644))
	b.await(await.Patience, "n1 has it", func() bool { return n1.has("10.94.0.100", "") }, n1)
	n2.solovip(n2.write("a.conf", fmt.Sprintf(quickNode, 100), 0o644))
	b.await(await.Patience, "n2 is a backup", func() bool { return n2.told("INIT -> BACKUP") == 1 }, n2)
	for range 10 {
		for _, step := range []struct {
			signal syscall.Signal
			lasts  time.Duration
		}{{syscall.SIGSTOP, 2 * time.Second}, {syscall.SIGCONT, 700 * time.Millisecond}} {
			if err := syscall.Kill(-n2.cmd.Process.Pid, step.signal); err != nil {
				t.Fatal(err)
			}
			b.never(step.lasts, "n1 let go", func() bool { return !n1.has("10.94.0.100", "") }, n1, n2)
		}
	}
	if n := n2.told("BACKUP -> MASTER"); n != 0 {
		t.Errorf("n2 took it from a living master %d times\n%s", n, n2.tail())
	}
}
