package stories_test

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/internal/testing/postbox"
)

const mailConf = `
global_defs {
    router_id lb
    script_user root
    enable_script_security
    notification_email {
        ops@example.com
    }
    notification_email_from lb@example.com
    smtp_server 127.0.0.1
    smtp_helo_name lb.example.com
    GLOBAL
}
vrrp_script well {
    script "/usr/bin/test ! -e @DIR@/ill"
    interval 1
    timeout 10
    fall 1
    rise 1
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 1
    virtual_ipaddress {
        192.168.62.30
    }
    track_script {
        well
    }
}
vrrp_instance VI_2 {
    interface eth0
    virtual_router_id 2
    smtp_alert
    virtual_ipaddress {
        192.168.62.31
    }
    track_script {
        well
    }
}
vrrp_instance VI_3 {
    interface eth0
    virtual_router_id 3
    smtp_alert off
    virtual_ipaddress {
        192.168.62.32
    }
}
vrrp_sync_group G {
    smtp_alert
    group {
        VI_3
    }
}
`

// postbox starts a mail server on port 25 of the machine's loopback address.
func (m *machine) postbox() *postbox.Postbox {
	m.b.t.Helper()
	var l net.Listener
	var err error
	m.inside(func() { l, err = net.Listen("tcp4", "127.0.0.1:25") })
	if err != nil {
		m.b.t.Fatal(err)
	}
	return postbox.New(m.b.t, l, postbox.Config{})
}

// letters returns the mails that a server has received, one per line and sorted, because keepalived sends mails about
// the same instant in any order.
func letters(p *postbox.Postbox) (all []string) {
	for _, l := range p.Mails() {
		all = append(all, l.Hello+" "+strings.Trim(l.Header.Get("From"), "<>")+" "+l.To+": "+l.Subject+": "+l.Body)
	}
	slices.Sort(all)
	return all
}

// TestMailAsKeepalived takes keepalived and solovip through the same steps, with each way to configure mail alerts.
// Mail filters have to match the mails of both.
func TestMailAsKeepalived(t *testing.T) {
	t.Parallel()
	for _, global := range []string{"", "smtp_alert", "smtp_alert off\nsmtp_alert_vrrp\nno_email_faults"} {
		t.Run(global, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "192.168.62")
			mailed := []string{"VI_2"} // keepalived drops the mails that it has not sent when it stops, so each one is awaited
			if global != "" {
				mailed = append(mailed, "VI_1")
			}
			var got [2][]string
			for n, start := range []starter{(*machine).keepalived, (*machine).solovip} {
				m := b.machine([]string{"k", "s"}[n], 11+n)
				box := m.postbox()
				await := func(state string, times int) {
					t.Helper()
					for _, instance := range mailed {
						subject := "VRRP Instance " + instance + " - Entering " + state
						b.await(20*time.Second, subject, func() bool { return strings.Count(strings.Join(letters(box), "\n"), subject) >= times }, m)
					}
				}
				start(m, m.write("a.conf", strings.ReplaceAll(mailConf, "GLOBAL", global), 0o644))
				await("MASTER", 1)
				m.write("ill", "", 0o644)
				if !strings.Contains(global, "no_email_faults") {
					await("FAULT", 1)
				} else {
					b.await(20*time.Second, "FAULT", func() bool { return !m.has("192.168.62.31", "") }, m)
				}
				if err := os.Remove(filepath.Join(m.dir, "ill")); err != nil {
					t.Fatal(err)
				}
				await("MASTER", 2)
				m.stop()
				got[n] = letters(box)
			}
			if d := cmp.Diff(got[0], got[1]); d != "" {
				t.Errorf("-keepalived +solovip:\n%s", d)
			}
		})
	}
}

const serversConf = `
global_defs {
    router_id lb
    notification_email {
        ops@example.com
    }
    smtp_server 127.0.0.1
    smtp_helo_name lb.example.com
    no_checker_emails
    GLOBAL
}
virtual_server 10.2.0.100 80 {
    delay_loop 0.5
    lb_algo rr
    lb_kind NAT
    protocol TCP
    quorum 2
    retry 0
    connect_timeout 1
    real_server 10.2.0.11 80 {
        TCP_CHECK {
        }
    }
    real_server 10.2.0.12 80 {
        TCP_CHECK {
        }
    }
    real_server 10.2.0.13 80 {
        smtp_alert off
        TCP_CHECK {
        }
    }
}
virtual_server fwmark 7 {
    delay_loop 0.5
    lb_algo rr
    lb_kind NAT
    smtp_alert off
    retry 0
    connect_timeout 1
    real_server 10.2.0.12 80 {
        smtp_alert
        TCP_CHECK {
        }
    }
}
`

// TestVMMailOfServersAsKeepalived checks that mails about real servers and quorum have the same subjects as
// keepalived's.
func TestVMMailOfServersAsKeepalived(t *testing.T) {
	load.SearchOnly(t, load.Emulator)
	balanced(t, &balancers, func(t *testing.T) {
		for _, global := range []string{"", "smtp_alert", "smtp_alert_checker"} {
			b := newBench(t, "10.2.0")
			s := newFarm(b.machine("s", 10))
			const first, second, third = "10.2.0.11:80", "10.2.0.12:80", "10.2.0.13:80"
			s.up(first, second, third)
			theirs, ours := b.machine("k", 2), b.machine("d", 1)
			boxes := []*postbox.Postbox{theirs.postbox(), ours.postbox()}
			for _, m := range []*machine{theirs, ours} {
				m.write("a.conf", strings.ReplaceAll(serversConf, "GLOBAL", global), 0o644)
			}
			theirs.checker(filepath.Join(theirs.dir, "a.conf"))
			ours.solovip(filepath.Join(ours.dir, "a.conf"))
			subjects := func(p *postbox.Postbox) (all []string) {
				for _, l := range p.Mails() {
					all = append(all, l.Subject)
				}
				slices.Sort(all)
				return all
			}
			await := func(last string) {
				t.Helper()
				for _, box := range boxes {
					b.await(20*time.Second, last, func() bool { return slices.Contains(subjects(box), last) }, theirs, ours)
				}
			}
			b.await(20*time.Second, "both balance", func() bool { return len(theirs.table()) == 6 && len(ours.table()) == 6 }, theirs, ours)
			s.down(third)
			s.down(second)
			await("[lb] Realserver [10.2.0.12]:tcp:80 of virtual server [10.2.0.100]:tcp:80 - DOWN")
			await("[lb] Realserver [10.2.0.12]:none:80 of virtual server FWM 7 - DOWN")
			s.up(third, second)
			await("[lb] Realserver [10.2.0.12]:tcp:80 of virtual server [10.2.0.100]:tcp:80 - UP")
			await("[lb] Realserver [10.2.0.12]:none:80 of virtual server FWM 7 - UP")
			theirs.stop()
			ours.stop()
			if d := cmp.Diff(subjects(boxes[0]), subjects(boxes[1])); d != "" {
				t.Errorf("%q: -keepalived +solovip:\n%s", global, d)
			}
		}
	})
}
