package stories_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const trackConf = `
global_defs {
    router_id x
    script_user root
    enable_script_security
    vrrp_notify_fifo @DIR@/fifo
    vrrp_notify_priority_changes on
}
track_file number {
    file @DIR@/number
    init_file
}
vrrp_track_file off {
    file @DIR@/number
    weight 0
}
vrrp_script ready {
    script "/usr/bin/test ! -e @DIR@/broken"
    interval 1
    timeout 10
}
vrrp_sync_group faults {
    group {
        one
        two
    }
    track_file {
        off
    }
}
vrrp_sync_group weights {
    group {
        three
        four
    }
    sync_group_tracking_weight
    track_file {
        number weight 3
    }
}
vrrp_sync_group scripts {
    group {
        five
        six
    }
    track_script {
        ready
    }
}
vrrp_script whole {
    script "/usr/bin/test ! -e @DIR@/broken"
    interval 1
    timeout 10
}
vrrp_sync_group mixed {
    group {
        seven
        eight
    }
    track_script {
        ready weight -7
    }
    track_file {
        number weight 2
    }
}
`

// trackInstance returns an instance that tracks something.
func trackInstance(name string, id int, tracks string) string {
	return fmt.Sprintf(`
vrrp_instance %s {
    interface eth0
    virtual_router_id %d
    priority 100
    version 3
    advert_int 0.2
    virtual_ipaddress {
        192.168.62.%d
    }
    %s
}
`, name, id, 100+id, tracks)
}

// still waits until no new line has come for longer than a backup waits for adverts.
func (l *pipeLines) still(b *bench, m *machine) {
	b.t.Helper()
	since, were := time.Now(), 0
	b.await(30*time.Second, m.name+" has nothing more to say", func() bool {
		if n := len(l.list()); n != were {
			since, were = time.Now(), n
		}
		return were > 0 && time.Since(since) > 1500*time.Millisecond
	}, m)
}

// TestTrackersAsKeepalived changes a tracked file and a script's result under keepalived and under solovip. Each
// instance and each group gets the same priorities and states.
func TestTrackersAsKeepalived(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.62")
	conf := trackConf
	for i, name := range []string{"one", "two", "three", "four", "five", "six"} {
		conf += trackInstance(name, i+1, "")
	}
	// Without sync_group_tracking_weight, the weights in the group's block and those of interfaces count all the same.
	conf += trackInstance("seven", 7, "track_script {\n whole weight -9\n ready weight -30\n }\n track_interface {\n lo weight 4;\n }") + trackInstance("eight", 8, "")
	for i, how := range []string{"", "weight 2", "weight 0", "weight 0 reverse", "weight 1 reverse", "weight -1"} {
		conf += trackInstance("own"+fmt.Sprint(i), i+11, "track_file {\n number "+how+"\n }")
	}
	said := map[string]map[string][]string{}
	for i, name := range []string{"keepalived", "solovip"} {
		m := b.machine(name[:1], 11+i)
		lines := readPipe(t, filepath.Join(m.dir, "fifo"))
		file := m.write("a.conf", conf, 0o644)
		if name == "solovip" {
			m.solovip(file)
		} else {
			m.keepalived(file)
		}
		// settles waits for a state that the step leads to, and then for the rest. A daemon that is late is silent, too.
		settles := func(state string, times int) {
			t.Helper()
			b.await(20*time.Second, name+" says "+state, func() bool { return strings.Count(strings.Join(lines.list(), "\n"), state+" ") >= times }, m)
			lines.still(b, m)
		}
		const zero, other = `INSTANCE "own2" MASTER`, `INSTANCE "own3" MASTER`
		settles(zero, 1)
		for _, step := range []struct {
			number, state string
			times         int
		}{{"5", other, 1}, {"-254", `INSTANCE "own0" FAULT`, 1}, {"0", zero, 2}, {"0x10 of something", other, 2}, {"00", zero, 3}, {"7", other, 3}} {
			m.write("number", step.number+"\n", 0o644)
			settles(step.state, step.times)
		}
		m.write("broken", "", 0o644)
		settles(`GROUP "scripts" FAULT`, 1)
		said[name] = bySubject(lines.list(), `"`)
		m.stop()
	}
	if !strings.Contains(strings.Join(said["keepalived"][`GROUP "scripts"`], " "), "FAULT") {
		t.Errorf("keepalived's groups do not track: %q", said["keepalived"])
	}
	// keepalived reports the weight of an interface even before the first state.
	if first := said["keepalived"][`INSTANCE "seven"`]; len(first) > 0 && first[0] == `INSTANCE "seven" BACKUP_PRIORITY 104` {
		said["keepalived"][`INSTANCE "seven"`] = first[1:]
	}
	if d := cmp.Diff(said["keepalived"], said["solovip"]); d != "" {
		t.Errorf("-keepalived +solovip:\n%s", d)
	}
}

// TestTrackedProcess has two instances that track a process. One is in FAULT while the process does not run. The other
// one is in FAULT while it runs, and that counts at once. keepalived does not see processes in a network namespace, so
// only solovip is tested. A reload writes all states; keepalived 2.2.7 writes only those of groups.
func TestTrackedProcess(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.63")
	m := b.machine("p", 11)
	lines := readPipe(t, filepath.Join(m.dir, "fifo"))
	program := m.write("svtracked.sh", "#!/bin/sh\nread -r x\n", 0o755)
	m.solovip(m.write("a.conf", `
global_defs {
    vrrp_notify_fifo @DIR@/fifo
    fifo_write_vrrp_states_on_reload
}
vrrp_track_process web {
    process svtracked.sh
    fork_delay 1
    terminate_delay 2
}
vrrp_track_process none {
    process svtracked.sh
    quorum_max 0
}
vrrp_track_process both {
    process svtracked.sh
    delay 1
}
`+trackInstance("one", 1, "track_process {\n web\n }")+trackInstance("two", 2, "track_process {\n none\n }")+
		trackInstance("four", 4, "track_process {\n both\n }"), 0o644))
	await := func(line string, times int) {
		t.Helper()
		b.await(20*time.Second, line, func() bool { return lines.has(line, times) }, m)
	}
	await(`INSTANCE "one" FAULT 100`, 1)
	await(`INSTANCE "two" MASTER 100`, 1)
	cmd := exec.Command(program)
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	await(`INSTANCE "one" MASTER 100`, 1)
	await(`INSTANCE "four" MASTER 100`, 1)
	_ = in.Close()
	_ = cmd.Wait() // the process ends with an error
	await(`INSTANCE "one" FAULT 100`, 2)
	await(`INSTANCE "two" MASTER 100`, 2)
	said, at := lines.timed()
	for _, order := range [][2]string{{`INSTANCE "two" FAULT 100`, `INSTANCE "one" BACKUP 100`}, {`INSTANCE "two" FAULT 100`, `INSTANCE "four" BACKUP 100`}, {`INSTANCE "two" BACKUP 100`, `INSTANCE "one" FAULT 100`}} {
		last := func(line string) time.Time { return at[len(said)-1-slices.Index(reversed(said), line)] }
		if d := last(order[1]).Sub(last(order[0])); d < 100*time.Millisecond { // without a delay both come at once
			t.Errorf("%s comes %v after %s: the delay does not count in\n%q", order[1], d, order[0], said)
		}
	}
	m.signal(syscall.SIGHUP)
	await(`INSTANCE "two" MASTER 100`, 3)
	await(`INSTANCE "one" FAULT 100`, 3)
	m.stop()
}

func reversed(all []string) []string {
	all = slices.Clone(all)
	slices.Reverse(all)
	return all
}

const scriptsConf = `
global_defs {
    router_id x
    script_user root
    enable_script_security
    vrrp_notify_fifo @DIR@/fifo
    vrrp_notify_priority_changes on
}
vrrp_script told {
    script "@DIR@/told"
    interval 0.2
    timeout 10
    rise 3
    fall 2
    weight 3
}
vrrp_script seldom {
    script "@DIR@/seldom"
    interval 1000
    weight 5
}
vrrp_script late {
    script "/bin/sleep 100"
    interval 1000
    timeout 1
    weight -5
}
vrrp_script calm {
    script "/usr/bin/test ! -e @DIR@/begin"
    interval 1
}
vrrp_script nobody {
    script "/usr/bin/test ! -w /"
    interval 1
    timeout 10
    user nobody
    weight 7
}
`

// toldScript succeeds until the file begin exists. Then it returns one result after the other. Neither the first
// failure counts, nor the first two successes after the failures that do.
const toldScript = `#!/bin/sh
test -e @DIR@/begin || exit 0
echo >>@DIR@/runs
set -- 1 0 0 0 1 1 0 0 1 1 0 0 0
n=$(wc -l <@DIR@/runs)
test "$n" -gt $# && exit 0
shift $((n - 1))
exit "$1"
`

// TestScriptsAsKeepalived checks that interval, timeout, rise, fall, user and weight of a vrrp_script change priorities
// as in keepalived, and that a failing script without a weight causes notify_fault.
func TestScriptsAsKeepalived(t *testing.T) {
	t.Parallel()
	eachDaemon(t, func(t *testing.T, start starter) {
		b := newBench(t, "192.168.64")
		m := b.machine("m", 11)
		lines := readPipe(t, filepath.Join(m.dir, "fifo"))
		m.write("told", toldScript, 0o755)
		m.write("seldom", "#!/bin/sh\necho >>@DIR@/seldom.runs\n", 0o755)
		conf := scriptsConf
		want := map[string][]string{"told": {"103", "100", "103"}, "seldom": {"105"}, "late": {"95"}, "nobody": {"107"}}
		for i, name := range slices.Sorted(maps.Keys(want)) {
			conf += trackInstance(name, i+1, "track_script {\n "+name+"\n }")
		}
		conf += trackInstance("faulty", 9, "track_script {\n calm\n }\n notify_fault \"/usr/bin/touch @DIR@/fault\"")
		start(m, m.write("a.conf", conf, 0o644))
		b.await(20*time.Second, "it is master", func() bool { return lines.has(`INSTANCE "told" MASTER 103`, 1) }, m)
		m.write("begin", "", 0o644)
		exists := func(file string, size int) func() bool {
			return func() bool {
				text, err := os.ReadFile(filepath.Join(m.dir, file))
				return err == nil && len(text) >= size
			}
		}
		b.await(20*time.Second, "notify_fault is run", exists("fault", 0), m)
		b.await(20*time.Second, "all results are told", exists("runs", 15), m)
		for name, priorities := range want {
			b.await(20*time.Second, fmt.Sprintf("%s has had the priorities %q", name, priorities), func() bool {
				got := []string{"100"}
				for _, line := range lines.list() {
					if words := strings.Fields(line); words[1] == `"`+name+`"` {
						got = append(got, words[3])
					}
				}
				return slices.Equal(slices.Compact(got)[1:], priorities)
			}, m)
		}
		if runs, err := os.ReadFile(filepath.Join(m.dir, "seldom.runs")); err != nil || len(runs) != 1 {
			t.Errorf("a script with a long interval was run %d times, %v", len(runs), err)
		}
		m.stop()
	})
}

// TestInitFailAsKeepalived: a script with init_fail whose first result is late causes no FAULT, neither at the start nor
// when a reload adds the script to a master.
func TestInitFailAsKeepalived(t *testing.T) {
	t.Parallel()
	eachDaemon(t, func(t *testing.T, start starter) {
		b := newBench(t, "192.168.66")
		m := b.machine("m", 11)
		lines := readPipe(t, filepath.Join(m.dir, "fifo"))
		m.write("late", "#!/bin/sh\nsleep 0.5\necho >>@DIR@/runs\n", 0o755)
		conf := `
global_defs {
    script_user root
    enable_script_security
    vrrp_notify_fifo @DIR@/fifo
}
vrrp_script late {
    script "@DIR@/late"
    interval 1
    timeout 10
    init_fail
}
`
		late := "track_script {\n late\n }"
		start(m, m.write("a.conf", conf+trackInstance("one", 1, late)+trackInstance("two", 2, ""), 0o644))
		master := func(name string) {
			t.Helper()
			b.await(20*time.Second, name+" is master", func() bool { return lines.has(`INSTANCE "`+name+`" MASTER 100`, 1) }, m)
		}
		master("one")
		master("two")
		m.write("a.conf", conf+trackInstance("one", 1, late)+trackInstance("two", 2, late)+trackInstance("three", 3, ""), 0o644)
		m.signal(syscall.SIGHUP)
		master("three")
		if said := strings.Join(lines.list(), "\n"); strings.Contains(said, "FAULT") {
			t.Errorf("a script without a result counts as failed:\n%s", said)
		}
		m.stop()
	})
}

// TestWhatOutlastsATakeOver upgrades a node in the middle of things: an operator has taken one instance out by a file, the process
// of another one is being restarted, and the notify script of a third one waits for a slow one. Nothing changes by that.
func TestWhatOutlastsATakeOver(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.63")
	m := b.machine("p", 11)
	m.write("slow", "#!/bin/sh\nuntil [ -e @DIR@/go ]; do sleep 0.1; done\n", 0o755)
	m.write("any", "#!/bin/sh\necho $3 >>@DIR@/told\n", 0o755)
	process := exec.Command(m.write("svoutlasts.sh", "#!/bin/sh\nread -r x\n", 0o755))
	in, err := process.StdinPipe()
	if err = errors.Join(err, process.Start()); err != nil {
		t.Fatal(err)
	}
	instance := func(id int, more string) string {
		return fmt.Sprintf("vrrp_instance VI_%d {\ninterface eth0\nvirtual_router_id %[1]d\nadvert_int 2\nvirtual_ipaddress {\n192.168.63.10%[1]d\n}\n%s\n}\n", id, more)
	}
	conf := "track_file out {\nfile @DIR@/out\ninit_file 0 overwrite\n}\nvrrp_track_process web {\nprocess svoutlasts.sh\nterminate_delay 600\n}\n" +
		instance(1, "track_file {\nout\n}") + instance(2, "track_process {\nweb\n}") + instance(3, "notify_master @DIR@/slow\nnotify @DIR@/any")
	m.solovip(m.write("a.conf", conf, 0o644))
	holds := func(id int) bool { return m.has(fmt.Sprint("192.168.63.10", id), "") }
	b.await(30*time.Second, "it holds all", func() bool { return holds(1) && holds(2) && holds(3) }, m)
	m.write("out", "-254\n", 0o644)
	_, _ = in.Close(), process.Wait() // it ends with an error
	b.await(20*time.Second, "the first instance is out", func() bool { return !holds(1) }, m)

	if out, code := m.command("node", "--take-over"); code != 1 || !strings.Contains(out, "the scripts queued after it would be lost") {
		t.Errorf("while a script waits: %d, %s", code, out)
	}
	m.write("go", "", 0o644)
	m.write("a.conf", "vrrp_script late {\nscript \"/bin/sleep 0.5\"\nweight 1\n}\n"+conf+instance(4, "track_script {\nlate\n}"), 0o644) // the next program waits for it
	m.must("node", "--take-over")
	if log, _ := os.ReadFile(filepath.Join(m.dir, "log")); strings.Contains(string(log), "somebody had added the address") {
		t.Errorf("it has removed what was left in place\n%s", m.tail())
	}
	b.await(20*time.Second, "the script is told", func() bool {
		text, _ := os.ReadFile(filepath.Join(m.dir, "told"))
		return strings.Contains(string(text), "MASTER")
	}, m)
	b.never(2*time.Second, "something changes", func() bool { return m.number("out") != -254 || holds(1) || !holds(2) }, m)
	m.stop()
}
