package config

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestMail checks all keywords about mail, and which events send one: the innermost smtp_alert counts.
func TestMail(t *testing.T) {
	const rest = `
vrrp_instance A {
    interface eth0
    virtual_router_id 1
}
vrrp_instance B {
    interface eth0
    virtual_router_id 2
    smtp_alert
}
vrrp_instance C {
    interface eth0
    virtual_router_id 3
    smtp_alert off
}
virtual_server 10.0.0.1 80 {
    protocol TCP
    real_server 10.9.0.1 80 {
    }
    real_server 10.9.0.2 80 {
        smtp_alert off
    }
}
`
	type told struct{ A, B, C, Virtual, First, Second bool }
	full := Mail{
		RouterID: "lb", To: []string{"ops@example.com", "root@localhost", "c@d.org"}, From: "lb@example.com", Relay: "mail.example.com", Port: 587, HELO: "lb.example.com",
		Timeout: 10 * time.Second, NoFaults: true, TLS: MailStartTLS, CAFile: "/etc/ca.pem", Username: "lb", PasswordFile: "/etc/mail.password",
	}
	for _, tt := range []struct {
		name, global, block string
		mail                Mail
		told                told
	}{
		{"nothing", "", "", Mail{}, told{B: true, First: true}},
		{"defaults", "smtp_server 10.0.0.9", "", Mail{RouterID: "node1.example.com", From: "root@node1.example.com", Relay: "10.0.0.9", Port: 25, Timeout: 30 * time.Second}, told{B: true, First: true}},
		{"everything", `router_id lb
notification_email {
ops@example.com root
c@d.org
}
notification_email_from lb@example.com
smtp_server mail.example.com 587
smtp_helo_name lb.example.com
smtp_connect_timeout 10
no_email_faults
smtp_alert`, "mail {\nca_file /etc/ca.pem\nusername lb\npassword_file /etc/mail.password\n}\n", full, told{A: true, B: true, Virtual: true, First: true}},
		{"from the start", "smtp_server 10.0.0.9", "mail {\ntls on\n}\n", Mail{RouterID: "node1.example.com", From: "root@node1.example.com", Relay: "10.0.0.9", Port: 465, Timeout: 30 * time.Second, TLS: MailImplicitTLS}, told{B: true, First: true}},
		{"of VRRP alone", "smtp_alert off\nsmtp_alert_vrrp", "", Mail{}, told{A: true, B: true}},
		{"of servers alone", "smtp_alert off\nsmtp_alert_checker", "", Mail{}, told{B: true, Virtual: true, First: true}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := load(t, "global_defs {\n"+tt.global+"\n}\n"+tt.block+rest)
			if d := cmp.Diff(tt.mail, cfg.Global.Mail, ignoring); d != "" {
				t.Errorf("-want +got:\n%s", d)
			}
			in, v := cfg.Instances, cfg.Virtual.Servers[0]
			is := told{in[0].Notify.Mail, in[1].Notify.Mail, in[2].Notify.Mail, v.Alert, v.RealServers[0].Alert, v.RealServers[1].Alert}
			if is != tt.told {
				t.Errorf("told are %+v, want %+v", is, tt.told)
			}
		})
	}
}

// TestAlertByMailNeedsARelay: without one nobody would hear of an incident.
func TestAlertByMailNeedsARelay(t *testing.T) {
	const cluster = "cluster edge {\nnode a 10.0.0.1\nnode b 10.0.0.2\nkey_file /k\nalert smtp\n}\n"
	for global, warned := range map[string]bool{"": true, "global_defs {\nsmtp_server 10.0.0.9\nnotification_email {\nops@example.com\n}\n}\n": false} {
		opt := testOptions()
		opt.FS = oneFile(global + cluster)
		cfg, report := Load("x.conf", opt)
		if got := strings.Contains(fmt.Sprint(report.Warnings()), "sends no mail about incidents"); got != warned ||
			!cfg.Cluster.AlertMail {
			t.Errorf("%q: by mail %t, %v", global, cfg.Cluster.AlertMail, report.Findings)
		}
	}
}
