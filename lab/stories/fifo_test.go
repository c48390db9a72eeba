package stories_test

import (
	"bufio"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const fifoConf = `
global_defs {
    router_id x
    script_user root
    enable_script_security
    notify_fifo @DIR@/all nobody
    notify_fifo_script "@DIR@/reader to" root
    vrrp_notify_fifo @DIR@/vrrp
    vrrp_notify_priority_changes on
}
vrrp_script ready {
    script "/usr/bin/test -e @DIR@/ready"
    interval 1
    weight 20
}
vrrp_instance "VI 1" {
    interface eth0
    virtual_router_id 1
    priority 100
    version 3
    advert_int 0.3
    virtual_ipaddress {
        192.168.61.30
    }
    track_script {
        ready
    }
}
vrrp_instance VI_2 {
    interface eth0
    virtual_router_id 2
    priority 90
    version 3
    advert_int 0.3
    notify_priority_changes off
    virtual_ipaddress {
        192.168.61.31
    }
}
vrrp_instance VI_3 {
    interface eth0
    virtual_router_id 3
    priority 90
    version 3
    advert_int 0.3
    virtual_ipaddress {
        192.168.61.32
    }
}
vrrp_sync_group G {
    group {
        VI_2
        VI_3
    }
}
`

const fifoReader = `#!/bin/sh
echo "$1" >@DIR@/read
exec cat "$2" >>@DIR@/read
`

// pipeLines reads a named pipe into a list, until the test ends.
type pipeLines struct {
	mu  sync.Mutex // guards the others
	all []string
	at  []time.Time // when each line came
}

func readPipe(t *testing.T, path string) *pipeLines {
	t.Helper()
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	// Open it for writing, too: otherwise the pipe would end whenever nobody writes to it.
	file, err := os.OpenFile(path, os.O_RDWR|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	l := &pipeLines{}
	go func() {
		for s := bufio.NewScanner(file); s.Scan(); {
			l.mu.Lock()
			l.all, l.at = append(l.all, s.Text()), append(l.at, time.Now())
			l.mu.Unlock()
		}
	}()
	t.Cleanup(func() { _ = file.Close() }) // it was only read
	return l
}

func (l *pipeLines) has(line string, times int) bool {
	n := 0
	for _, o := range l.list() {
		if o == line {
			n++
		}
	}
	return n >= times
}

func (l *pipeLines) list() []string {
	lines, _ := l.timed()
	return lines
}

func (l *pipeLines) timed() ([]string, []time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all), slices.Clone(l.at)
}

// bySubject groups the lines by instance, group or server, and keeps the order in each group. Lines about two subjects
// at the same instant may come in any order. end is the last character of the subject's name.
func bySubject(lines []string, end string) map[string][]string {
	all := map[string][]string{}
	for _, line := range lines {
		name := line[:strings.LastIndex(line, end)+1]
		all[name] = append(all[name], line)
	}
	return all
}

// TestFIFOsAsKeepalived takes keepalived and solovip through the same steps. Their notify FIFOs have the same lines.
// The program that reads one of solovip's FIFOs gets all lines, including the last ones.
func TestFIFOsAsKeepalived(t *testing.T) {
	t.Parallel()
	b := newBench(t, "192.168.61")
	said, logged := map[string][]string{}, map[string][]string{}
	for i, name := range []string{"keepalived", "solovip"} {
		m := b.machine(name[:1], 11+i)
		m.write("reader", fifoReader, 0o755)
		conf := m.write("a.conf", fifoConf, 0o644)
		lines := readPipe(t, filepath.Join(m.dir, "vrrp"))
		if name == "solovip" {
			m.solovip(conf)
		} else {
			m.keepalived(conf)
		}
		await := func(line string, times int) {
			t.Helper()
			b.await(20*time.Second, name+" says "+line, func() bool { return lines.has(line, times) }, m)
		}
		await(`INSTANCE "VI 1" MASTER 100`, 1)
		await(`GROUP "G" MASTER 0`, 1)
		b.await(20*time.Second, "the script has failed under "+name, func() bool { return m.told("VRRP_Script(ready) failed") > 0 }, m)
		m.write("ready", "", 0o644)
		await(`INSTANCE "VI 1" MASTER_PRIORITY 120`, 1)
		if err := os.Remove(filepath.Join(m.dir, "ready")); err != nil {
			t.Fatal(err)
		}
		await(`INSTANCE "VI 1" MASTER_PRIORITY 100`, 1)
		b.run("ip", "-n", b.ns(m.name), "link", "set", "eth0", "down")
		await(`INSTANCE "VI 1" FAULT 100`, 1)
		await(`GROUP "G" FAULT 0`, 1)
		b.run("ip", "-n", b.ns(m.name), "link", "set", "eth0", "up")
		await(`INSTANCE "VI 1" MASTER 100`, 2)
		await(`GROUP "G" MASTER 0`, 2)
		if info, err := os.Stat(filepath.Join(m.dir, "all")); err != nil || info.Sys().(*syscall.Stat_t).Uid == 0 {
			t.Errorf("the pipe that %s has made is not nobody's: %v", name, err)
		}
		m.stop()
		await(`GROUP "G" STOP 0`, 1)
		said[name] = lines.list()
		text, err := os.ReadFile(filepath.Join(m.dir, "log"))
		if err != nil {
			t.Fatal(err)
		}
		logged[name] = watchedLines.FindAllString(string(text), -1)
		if text, err := os.ReadFile(filepath.Join(m.dir, "read")); name == "solovip" && (err != nil || string(text) != "to\n"+strings.Join(said[name], "\n")+"\n") {
			t.Errorf("the reader has %v, %q", err, text)
		}
	}
	if d := cmp.Diff(bySubject(said["keepalived"], `"`), bySubject(said["solovip"], `"`)); d != "" {
		t.Errorf("-keepalived +solovip:\n%s", d)
	}
	if d := cmp.Diff(bySubject(logged["keepalived"], ")"), bySubject(logged["solovip"], ")")); d != "" {
		t.Errorf("in the log, -keepalived +solovip:\n%s", d)
	}
}

// watchedLines finds what programs look for in keepalived's log. It does not log the first BACKUP of a group.
var watchedLines = regexp.MustCompile(`VRRP_Group\([^)]+\) Syncing instances to (MASTER|FAULT) state|VRRP_Script\([^)]+\) (failed|succeeded)|\([^)]+\) Entering \w+ STATE`)
