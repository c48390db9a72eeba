package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/internal/testing/needs"
)

const lifeConf = `
global_defs {
    router_id x
    script_user root
    enable_script_security
    vrrp_notify_fifo @DIR@/fifo
    startup_script "@DIR@/say startup" root
    shutdown_script "@DIR@/say shutdown"
    shutdown_script_timeout 5
}
vrrp_script ready {
    script "/usr/bin/test -e @DIR@/ready"
    interval 1
    timeout 10
    weight 20
}
vrrp_sync_group G {
    sync_group_tracking_weight
    notify_priority_changes on
    group {
        VI_1
    }
}
`

// toldInstance returns an instance whose scripts record how they are called.
func toldInstance(id int, extra string) string {
	return fmt.Sprintf(`
vrrp_instance VI_%[1]d {
    interface eth0
    virtual_router_id %[1]d
    priority 100
    notify "@DIR@/say"
    notify_fault "@DIR@/say fault VI_%[1]d"
    %[2]s
    virtual_ipaddress {
        192.168.63.3%[1]d
    }
    track_script {
        ready
    }
}
`, id, extra)
}

// TestLifeAsKeepalived takes keepalived and solovip through the same steps, with all scripts in the life of a daemon
// and an instance: when the service starts and stops, when a master of lower priority is heard, and when a reload
// removes an instance.
func TestLifeAsKeepalived(t *testing.T) {
	t.Parallel()
	needs.Programs(t, "nft")
	b := newBench(t, "192.168.63")
	stay := lifeConf + toldInstance(1, "") + toldInstance(2, `notify_master_rx_lower_pri "@DIR@/say lower"`)
	gone := toldInstance(3, "") + toldInstance(4, "notify_deleted") + toldInstance(5, `notify_deleted "@DIR@/say deleted"`)
	var fifos, said [2][]string
	for i, start := range []starter{(*machine).keepalived, (*machine).solovip} {
		m, deaf := b.machine([]string{"k", "s"}[i], 11+i), b.machine([]string{"kd", "sd"}[i], 21+i)
		m.write("say", "#!/bin/sh\necho $* >>@DIR@/said\n", 0o755)
		lines := readPipe(t, filepath.Join(m.dir, "fifo"))
		await := func(line string) {
			t.Helper()
			b.await(20*time.Second, line, func() bool { return lines.has(line, 1) }, m)
		}
		conf := m.write("a.conf", stay+gone, 0o644)
		start(m, conf)
		for id := range 5 {
			await(fmt.Sprintf(`INSTANCE "VI_%d" MASTER 100`, id+1))
		}
		m.write("ready", "", 0o644)
		await(`INSTANCE "VI_1" MASTER_PRIORITY 120`)
		b.run("ip", "netns", "exec", b.ns(deaf.name), "nft", "add table ip t; add chain ip t in { type filter hook input priority 0; }; add rule ip t in ip protocol 112 drop")
		deaf.keepalived(deaf.write("a.conf", strings.ReplaceAll(toldInstance(2, ""), "priority 100", "priority 50")+
			"vrrp_script ready {\n script /bin/false\n weight 1\n}\n", 0o644))
		await(`INSTANCE "VI_2" MASTER_RX_LOWER_PRI 120`)
		deaf.kill()
		m.write("a.conf", stay, 0o644)
		m.signal(syscall.SIGHUP)
		await(`INSTANCE "VI_5" DELETED 120`)
		await(`INSTANCE "VI_3" FAULT 120`)
		m.stop()
		text, err := os.ReadFile(filepath.Join(m.dir, "said"))
		if err != nil {
			t.Fatal(err)
		}
		all := strings.Split(strings.TrimSpace(string(text)), "\n")
		if all[0] != "startup" || all[len(all)-1] != "shutdown" {
			t.Errorf("startup_script is not the first, or shutdown_script not the last: %q", all)
		}
		for to, lines := range map[*[]string][]string{&fifos[i]: lines.list(), &said[i]: all} {
			// The exact timing decides how often each line occurs, and in which order. When a reload removes an
			// instance, solovip lets go as BACKUP, while keepalived starts again after the reload.
			lines = slices.DeleteFunc(lines, func(l string) bool {
				return strings.HasSuffix(l, "BACKUP 120") || strings.HasSuffix(l, "BACKUP_PRIORITY 120")
			})
			slices.Sort(lines)
			*to = slices.Compact(lines)
		}
	}
	if d := cmp.Diff(fifos[0], fifos[1]); d != "" {
		t.Errorf("the FIFOs were told so (-keepalived +solovip):\n%s", d)
	}
	if d := cmp.Diff(said[0], said[1]); d != "" {
		t.Errorf("the scripts were told so (-keepalived +solovip):\n%s", d)
	}
}
