package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/solovip/solovip/internal/testing/await"
)

const namespaceConf = `net_namespace %s
global_defs {
    vrrp_priority -5
    checker_priority -4
    checker_cpu_affinity 0
    umask 027
    config_save_dir @DIR@/saved
}
virtual_server 10.99.0.3 80 {
    real_server 10.99.0.21 80 {
    }
}
` + plainNode

// TestNetNamespace starts a daemon on one machine, with a configuration that names the namespace of another one. The
// address is in that namespace. The control socket answers where the daemon was started. The scheduling options apply
// to the process, but not to its scripts.
func TestNetNamespace(t *testing.T) {
	t.Parallel()
	eachDaemon(t, func(t *testing.T, start starter) {
		b := newBench(t, "10.99.0")
		host, inside := b.machine("host", 11), b.machine("inside", 12)
		host.write("notify.sh", "#!/bin/sh\nnice > @DIR@/nice\n", 0o755)
		conf := host.write("keepalived.conf", fmt.Sprintf(namespaceConf, b.ns("inside"), 100, "notify_master @DIR@/notify.sh"), 0o644)
		start(host, conf)
		has := func(m *machine) bool { return m.has("10.99.0.3", "") }
		b.await(20*time.Second, "the address is in the namespace", func() bool { return has(inside) }, host)
		if has(host) {
			t.Error("the address is where the daemon was started too")
		}
		b.await(await.Patience, "a script runs", func() bool {
			text, err := os.ReadFile(filepath.Join(host.dir, "nice"))
			return err == nil && strings.TrimSpace(string(text)) == "0"
		}, host)
		if info, err := os.Stat(filepath.Join(host.dir, "nice")); err != nil || info.Mode().Perm() != 0o640 {
			t.Errorf("the script's file: %v, %v; want mode 0640", info.Mode(), err)
		}
		if strings.HasSuffix(t.Name(), "solovip") {
			for lock, want := range map[string]int{"run/control.lock": -5, "run/lvs/control.lock": -4} {
				b.await(await.Patience, fmt.Sprintf("the worker of %s has the nice value %d", lock, want), func() bool {
					nice, err := syscall.Getpriority(syscall.PRIO_PROCESS, host.number(lock))
					return err == nil && 20-nice == want
				}, host)
			}
			var cpus unix.CPUSet
			if err := unix.SchedGetaffinity(host.number("run/lvs/control.lock"), &cpus); err != nil || cpus.Count() != 1 {
				t.Errorf("the worker for load balancing may use %d processors, want 1; %v", cpus.Count(), err)
			}
			if out, code := host.command("status"); code == 1 || code == 2 || !strings.Contains(out, "VI_1") {
				t.Errorf("status from outside: %d, %s", code, out)
			}
			if saved, _ := filepath.Glob(filepath.Join(host.dir, "saved", "*", conf)); len(saved) != 1 {
				t.Errorf("%d copies of the configuration are kept, want 1", len(saved))
			}
		}
		host.stop()
		if has(inside) {
			t.Error("the address stays when the daemon has stopped")
		}
	})
}

const apartConf = `net_namespace_ipvs %s
virtual_server 10.99.0.3 80 {
    delay_loop 1
    lb_algo rr
    lb_kind NAT
    protocol TCP
    real_server 10.99.0.21 80 {
        TCP_CHECK {
            connect_timeout 1
        }
    }
}
`

// TestVMNamespaceOfIPVS has IPVS in another namespace than the checks.
func TestVMNamespaceOfIPVS(t *testing.T) {
	balanced(t, &directors, func(t *testing.T) {
		for name, start := range map[string]starter{"solovip": (*machine).solovip, "solovip, in global_defs": (*machine).solovip, "keepalived": (*machine).checker} {
			t.Run(name, func(t *testing.T) {
				line, text, _ := strings.Cut(apartConf, "\n")
				if strings.HasSuffix(name, "global_defs") {
					line = "global_defs {\n" + line + "\n}"
				}
				b := newBench(t, "10.99.0")
				host, apart, servers := b.machine("host", 11), b.machine("apart", 12), newFarm(b.machine("farm", 13))
				servers.up("10.99.0.21:80")
				b.run("ip", "-n", b.ns("apart"), "link", "set", "eth0", "down") // so checks from there would fail
				start(host, host.write("keepalived.conf", fmt.Sprintf(line, b.ns("apart"))+"\n"+text, 0o644))
				apart.become("the service with its real server", []string{"-A -t 10.99.0.3:80 -s rr", "-a -t 10.99.0.3:80 -r 10.99.0.21:80 -m -w 1"})
				if here := host.table(); len(here) > 0 {
					t.Errorf("where the daemon was started IPVS has %q", here)
				}
				host.stop()
				apart.become("nothing after a stop", nil)
			})
		}
	})
}
