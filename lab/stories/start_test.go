package stories_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/load"
)

const startConf = `
global_defs {
    %s 5
    vrrp_notify_fifo @DIR@/fifo
}
`

// TestStart checks that instances wait for some seconds after the start of the daemon, or of the host. The daemons run as
// on a host that has just been booted.
func TestStart(t *testing.T) {
	t.Parallel()
	load.Heavy(t, load.Cluster)
	if _, err := binary(); err != nil { // building it takes longer than the delay
		t.Fatal(err)
	}
	for _, keyword := range []string{"vrrp_startup_delay", "vrrp_delay_after_boot"} {
		t.Run(keyword, func(t *testing.T) {
			t.Parallel()
			eachDaemon(t, func(t *testing.T, start starter) {
				if keyword == "vrrp_delay_after_boot" && strings.HasSuffix(t.Name(), "/keepalived") {
					return // keepalived 2.2.7 does not know it
				}
				b := newBench(t, "192.168.62")
				m := b.machine("n1", 11)
				lines := readPipe(t, filepath.Join(m.dir, "fifo"))
				var up unix.Timespec
				if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &up); err != nil {
					t.Fatal(err)
				}
				m.under = []string{"unshare", "--time", "--boottime", fmt.Sprint(-up.Sec)}
				begin := time.Now()
				start(m, m.write("a.conf", fmt.Sprintf(startConf, keyword)+trackInstance("one", 1, ""), 0o644))
				b.await(30*time.Second, "it is master", func() bool { return lines.has(`INSTANCE "one" MASTER 100`, 1) }, m)
				if waited := time.Since(begin); waited < 4*time.Second {
					t.Errorf("it has waited %v", waited)
				}
				m.stop()
			})
		})
	}
}

// TestExcludedOfBothFamilies checks that an instance over IPv4 holds an excluded IPv6 address, too.
func TestExcludedOfBothFamilies(t *testing.T) {
	t.Parallel()
	eachDaemon(t, func(t *testing.T, start starter) {
		b := newBench(t, "10.99.0")
		m := b.machine("n1", 11)
		start(m, m.write("a.conf", fmt.Sprintf(plainNode, 100, "virtual_ipaddress_excluded {\n 2001:db8::3/64\n }"), 0o644))
		b.await(20*time.Second, "both addresses", func() bool { return m.has("10.99.0.3", "") && m.has("2001:db8::3", "") }, m)
		m.stop()
		if m.has("10.99.0.3", "") || m.has("2001:db8::3", "") {
			t.Error("an address stays after a stop")
		}
	})
}

// TestSelftest runs the command that shows an operator that the gate works on this kernel.
func TestSelftest(t *testing.T) {
	load.Take(t, load.Exclusive)
	bin, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), bin, "fence", "selftest").CombinedOutput(); err != nil || !strings.Contains(string(out), "passed: ") {
		t.Errorf("%v\n%s", err, out)
	}
}
