package config

import (
	"cmp"
	"fmt"
	"net"
	"net/mail"
	"strings"
	"time"

	"github.com/solovip/solovip/config/syntax"
)

// Mail contains the settings for mail alerts, from global_defs and the mail block.
type Mail struct {
	RouterID string // router_id, the beginning of each subject
	To       []string
	From     string // notification_email_from; default: root at this host
	Relay    string // smtp_server, a name or an address; empty: no mail is sent
	Port     uint16 // default 25, with TLS from the start 465
	HELO     string // smtp_helo_name; default: the name of this host
	// Timeout (smtp_connect_timeout) is the timeout for answers of the relay; default 30 s.
	Timeout      time.Duration
	NoFaults     bool // no_email_faults: send no mail about the state FAULT
	TLS          MailTLS
	CAFile       string     // the trusted certificates; empty: those of the system
	Username     string     // empty: no authentication
	PasswordFile string     // the file with the password of Username
	Pos          syntax.Pos // of the mail block; without one, that of the relay
}

// MailTLS is the encryption of the connection to the relay.
type MailTLS uint8

// The choices of tls.
const (
	MailClear       MailTLS = iota // off (default, as in keepalived)
	MailStartTLS                   // starttls: after the greeting (RFC 3207); default of a mail block
	MailImplicitTLS                // on: from the start (RFC 8314)
)

const (
	mailPort       = 25
	mailPortTLS    = 465
	mailTimeout    = 30 * time.Second
	maxMailTimeout = time.Hour
)

// alerts contains the defaults for smtp_alert; nil means not given.
type alerts struct{ all, vrrp, checker *bool }

// readMail reads a keyword of global_defs about mail. It returns false for any other keyword.
func (l *loader) readMail(n *syntax.Node) bool {
	m := &l.cfg.Global.Mail
	set := func(to **bool) {
		if on, ok := l.Boolean(n); ok {
			*to = &on
		}
	}
	switch n.Keyword() {
	case "notification_email":
		for _, c := range l.Good(n) {
			for _, w := range c.Words {
				if a, ok := l.mailbox(w, "no mail is sent to this recipient"); ok {
					m.To = append(m.To, a)
				}
			}
		}
	case "notification_email_from":
		if a, ok := l.mailbox(n.Args()[0], "it is ignored"); ok {
			m.From = a
		}
	case "smtp_server":
		l.readRelay(m, n.Args())
	case "smtp_helo_name":
		m.HELO = n.Args()[0].Text
	case "smtp_connect_timeout":
		if t, ok := l.Seconds(Warning, n.Keyword(), n.Args()[0], time.Second, maxMailTimeout, "30 is used"); ok {
			m.Timeout = t
		}
	case "no_email_faults":
		m.NoFaults = true
	case "smtp_alert":
		set(&l.alerts.all)
	case "smtp_alert_vrrp":
		set(&l.alerts.vrrp)
	case "smtp_alert_checker":
		set(&l.alerts.checker)
	default:
		return false
	}
	return true
}

// mailbox reads a mail address. As in keepalived, an address without a host is completed with @localhost.
func (l *loader) mailbox(w syntax.Word, effect string) (string, bool) {
	text := w.Text
	if !strings.Contains(text, "@") {
		text += "@localhost"
	}
	a, err := mail.ParseAddress(text)
	if err != nil {
		l.Advise(w, "use an address such as ops@example.com", "%s is not a mail address: %s", quote(w.Text), effect)
		return "", false
	}
	return a.Address, true
}

// readRelay reads HOST [PORT].
func (l *loader) readRelay(m *Mail, args []syntax.Word) {
	m.Relay, m.Pos = args[0].Text, args[0].Pos
	if host, port, err := net.SplitHostPort(m.Relay); err == nil && len(args) == 1 {
		l.Warn(args[0], fmt.Sprintf("use a host and a port separated by a space: %s %s",
			host, port), "keepalived would read %s as a host name and send no mail, but solovip reads it as a host and a port",
			quote(m.Relay))
		behind := args[0]
		m.Relay, behind.Text = host, port
		args = append(args, behind)
	}
	if len(args) > 1 {
		if v, ok := l.Number(Warning, "smtp_server", args[1], 1, 65535, "port 25 is used"); ok {
			m.Port = uint16(v)
		}
	}
}

// readMailBlock reads the mail block.
func (l *loader) readMailBlock(block *syntax.Node) {
	if !l.once(block, l.mailBlock) {
		return
	}
	l.mailBlock = true
	m := &l.cfg.Global.Mail
	m.TLS, m.Pos = MailStartTLS, block.Pos()
	var user syntax.Word
	l.fields(block, nil, nil, func(n *syntax.Node, w syntax.Word) {
		switch n.Keyword() {
		case "tls":
			how, known := map[string]MailTLS{"starttls": MailStartTLS, "on": MailImplicitTLS, "off": MailClear}[w.Text]
			if !known {
				l.Fail(w, "set tls to starttls, on or off", "unknown value %s for tls", quote(w.Text))
			}
			m.TLS = how
		case "ca_file":
			m.CAFile = w.Text
			l.absolute(w, "ca_file")
		case "username":
			m.Username, user = w.Text, w
		case "password_file":
			m.PasswordFile = w.Text
			l.absolute(w, "password_file")
		}
	})
	switch {
	case m.Username != "" && m.PasswordFile == "" && !l.AnyBad(block, "password_file"):
		l.Fail(user, "store the password in a file that only root can read, and set password_file to its path",
			"username is set without password_file")
	case m.Username == "" && m.PasswordFile != "" && !l.AnyBad(block, "username"):
		l.Fail(block.Head(), "set username as well", "password_file is set without username")
	}
	if m.Relay == "" {
		l.Advise(block.Head(), "set smtp_server in global_defs", "there is a mail block but no smtp_server, so no mail is sent")
	}
}

// finishMail fills in the defaults. Without a relay, all other settings are dropped.
func (l *loader) finishMail() {
	m := &l.cfg.Global.Mail
	if m.Relay == "" {
		*m = Mail{}
		return
	}
	m.RouterID = l.cfg.Global.RouterID
	m.From = cmp.Or(m.From, "root@"+cmp.Or(l.opt.Hostname, "localhost"))
	m.Timeout = cmp.Or(m.Timeout, mailTimeout)
	if m.Port == 0 {
		if m.Port = mailPort; m.TLS == MailImplicitTLS {
			m.Port = mailPortTLS
		}
	}
}

// readAlert reads how a cluster tells people about incidents: by a command, or with the word smtp by mail.
func (l *loader) readAlert(c *Cluster, n *syntax.Node, w syntax.Word) {
	if c.AlertMail = w.Text == "smtp" && len(n.Args()) == 1; !c.AlertMail {
		c.Alert = l.guardCommand(n)
	} else if m := l.cfg.Global.Mail; m.Relay == "" || len(m.To) == 0 {
		l.Advise(w, "set smtp_server and notification_email in global_defs",
			"no SMTP server or no recipient is configured, so this host sends no mail about incidents")
	}
}
