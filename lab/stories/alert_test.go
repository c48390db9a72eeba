package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const alertConf = `global_defs {
    router_id %s
    smtp_server 127.0.0.1
    notification_email {
        oncall@example.com
    }
}
cluster edge {
    node n1 10.97.0.11
    node n2 10.97.0.12
    witness w1 10.97.0.13
    key_file %s
    %s
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    version 3
    priority %d
    advert_int 0.3
    virtual_ipaddress {
        10.97.0.100/24
    }
}
`

// startWithAlerts starts a cluster, and adds the alert by a reload when all is well. On a busy disk the first start can take
// long enough to be an incident of its own.
func startWithAlerts(n1, n2, w1 *machine, alert string) {
	b := n1.b
	b.t.Helper()
	key, priority := b.meshKey(), map[*machine]int{n1: 150, n2: 100, w1: 100}
	conf := func(m *machine, line string) string {
		return m.write("solovip.conf", fmt.Sprintf(alertConf, m.name, key, line, priority[m]), 0o644)
	}
	w1.witness(conf(w1, ""))
	n1.solovip(conf(n1, ""))
	n2.solovip(conf(n2, ""))
	b.await(30*time.Second, "all is well", func() bool { _, code := n1.command("status"); return code == 0 }, n1, n2, w1)
	for _, m := range []*machine{n1, n2, w1} {
		conf(m, fmt.Sprintf("alert %q", alert))
		m.signal(syscall.SIGHUP)
	}
}

// TestAlert: the spare is stopped, and comes back. Of three members that could tell, one tells people of that, once, and
// once that it is over.
func TestAlert(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.97.0")
	n1, n2, w1 := b.machine("n1", 11), b.machine("n2", 12), b.machine("w1", 13)
	told := filepath.Join(t.TempDir(), "told")
	page := n1.write("page.sh", fmt.Sprintf("#!/bin/sh\nprintf '%%s\\n--\\n' \"$SOLOVIP_TEXT\" >>%s\n", told), 0o755)
	startWithAlerts(n1, n2, w1, page)
	well := func() bool { _, code := n1.command("status"); return code == 0 }
	pages := func(n int) func() bool {
		return func() bool {
			text, _ := os.ReadFile(told)
			return strings.Count(string(text), "--\n") == n
		}
	}
	n2.stop()
	b.await(60*time.Second, "people are told", pages(1), n1, w1)
	n2.solovip(filepath.Join(n2.dir, "solovip.conf"))
	b.await(30*time.Second, "all is well again", well, n1, n2, w1)
	b.await(60*time.Second, "people are told that it is over", pages(2), n1, n2, w1)
	text, err := os.ReadFile(told)
	want := "edge: DEGRADED\nn2 is offline (solovip was stopped), so nobody would take over from n1\n  next, on n2: systemctl start " +
		"solovip; if it is already running: solovip status\n--\nedge: OK: the incident is over\n--\n"
	if err != nil || string(text) != want {
		t.Errorf("people got %q (%v), want %q", text, err, want)
	}
}

// TestAlertByMail: the holder cannot reach its relay, and the spare is stopped. The witness sends the mail, and the holder says
// that it could not.
func TestAlertByMail(t *testing.T) {
	t.Parallel()
	b := newBench(t, "10.97.0")
	n1, n2, w1 := b.machine("n1", 11), b.machine("n2", 12), b.machine("w1", 13)
	box := w1.postbox()
	startWithAlerts(n1, n2, w1, "smtp")
	n2.stop()
	b.await(90*time.Second, "people get a mail", func() bool { return len(box.Mails()) > 0 }, n1, w1)
	if got := box.Mails()[0]; got.To != "oncall@example.com" || got.Subject != "[w1] edge: DEGRADED" || !strings.Contains(got.Body,
		"n2 is offline (solovip was stopped)") {
		t.Errorf("%+v", got)
	}
	if n1.told("an alert cannot be sent to anybody") == 0 {
		t.Errorf("the holder does not say that its mail failed:\n%s", n1.tail())
	}
}
