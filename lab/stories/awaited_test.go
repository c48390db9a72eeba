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

	"github.com/solovip/solovip/internal/testing/await"
)

const movedConf = `cluster edge {
    node n1 10.97.0.11
    node n2 10.97.0.12
    witness w1 10.97.0.13
    insecure on
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority %d
    no_virtual_ipaddress
    notify_master "@DIR@/move %[2]s MASTER"
    notify_backup "@DIR@/move %[2]s BACKUP"
    notify_stop "@DIR@/move %[2]s STOP"
}
`

// slowMove notes when it begins and ends. For MASTER it takes less time than a permission lasts.
const slowMove = `#!/bin/sh
echo "$1 $2 begins" >>%[1]s
if [ "$2" = MASTER ]; then sleep 1; else sleep 2; fi
echo "$1 $2 ends" >>%[1]s
`

// TestScriptsThatMoveAnAddress: an instance without addresses has notify scripts that move one by a cloud's API. Where
// permissions expire, those of the former holder have ended before those of the next one begin, however slow the API is.
// Each state is told once.
func TestScriptsThatMoveAnAddress(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.97.0")
	calls := filepath.Join(t.TempDir(), "calls")
	w1, n1, n2 := b.machine("w1", 13), b.machine("n1", 11), b.machine("n2", 12)
	w1.witness(w1.write("a.conf", fmt.Sprintf(movedConf, 1, "w1"), 0o644))
	conf := map[*machine]string{}
	for m, priority := range map[*machine]int{n1: 150, n2: 100} {
		m.write("move", fmt.Sprintf(slowMove, calls), 0o755)
		conf[m] = m.write("a.conf", fmt.Sprintf(movedConf, priority, m.name), 0o644)
		m.solovip(conf[m])
	}
	// moved waits for the last of these lines, and compares what was written from the last time up to it. Lines with one of the
	// prefixes are left out: a node that starts tells BACKUP at any time.
	done := 0
	moved := func(starting []string, want ...string) {
		t.Helper()
		var got []string
		b.await(30*time.Second, want[len(want)-1], func() bool {
			text, _ := os.ReadFile(calls) // not there before the first call
			got = strings.Split(strings.TrimSpace(string(text)), "\n")[done:]
			return slices.Contains(got, want[len(want)-1])
		}, n1, n2)
		got = got[:slices.Index(got, want[len(want)-1])+1]
		done += len(got)
		got = slices.DeleteFunc(got, func(l string) bool {
			return slices.ContainsFunc(starting, func(prefix string) bool { return strings.HasPrefix(l, prefix) })
		})
		if !slices.Equal(got, want) {
			t.Errorf("the scripts ran like this: %q, want %q", got, want)
		}
	}
	both := []string{"n1 BACKUP", "n2 BACKUP"}
	moved([]string{"n1 BACKUP", "n2 "}, "n1 MASTER begins") // n2 may hold first, if it is ready first
	n1.stop()
	moved(both, "n1 MASTER ends", "n1 STOP begins", "n1 STOP ends", "n2 MASTER begins", "n2 MASTER ends")
	n1.solovip(conf[n1])
	moved(both[:1], "n2 BACKUP begins", "n2 BACKUP ends", "n1 MASTER begins", "n1 MASTER ends")
}

// TestScriptEndsWithThePermission: the cloud's API does not answer the script of the holder, which is then cut off, or whose
// worker dies. When the next holder's script begins, that script is gone: it cannot move the address back. After the death of
// a worker either node may be the next holder.
func TestScriptEndsWithThePermission(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*machine){
		"cut off":       func(m *machine) { m.b.run("ip", "netns", "exec", m.b.ns(m.name), "nft", cutOff) },
		"worker killed": func(m *machine) { _ = syscall.Kill(m.worker(), syscall.SIGKILL) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "10.97.0")
			w1, n1, n2 := b.machine("w1", 13), b.machine("n1", 11), b.machine("n2", 12)
			w1.witness(w1.write("a.conf", fmt.Sprintf(movedConf, 1, "w1"), 0o644))
			for m, priority := range map[*machine]int{n1: 150, n2: 100} {
				m.write("move", "#!/bin/sh\n[ $2 = MASTER ] || exit 0\n[ -e @DIR@/moves ] || echo $$ >@DIR@/moves\nexec sleep 25\n", 0o755)
				m.solovip(m.write("a.conf", fmt.Sprintf(movedConf, priority, m.name), 0o644))
			}
			b.await(30*time.Second, "the script of n1 runs", func() bool { return lives(n1.number("moves")) }, n1, n2)
			first := n1.number("moves")
			_ = os.Remove(n1.dir + "/moves")
			_ = os.Remove(n2.dir + "/moves") // n2 may have held first, if it was started first
			fault(n1)
			b.await(await.Patience, "the next holder's script runs", func() bool { return lives(n1.number("moves")) || lives(n2.number("moves")) }, n1, n2)
			b.await(time.Second, "the first script is gone", func() bool { return !lives(first) }, n1, n2)
		})
	}
}

// cutOff has nftables drop everything that comes in or goes out.
const cutOff = "table inet cut { chain in { type filter hook input priority 0; policy drop; }; chain out { type filter hook output priority 0; policy drop; }; }"
