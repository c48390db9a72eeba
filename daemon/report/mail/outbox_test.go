package mail

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/authority"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/port"
	"github.com/solovip/solovip/internal/testing/postbox"
)

// open opens an outbox that is closed when the test ends.
func open(t *testing.T, file string, log *await.Log) *Outbox {
	t.Helper()
	o := Open(file, log.Logger())
	t.Cleanup(func() { o.Close(0) })
	return o
}

func listen(t *testing.T, addr string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp4", addr)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// relay returns the configuration of the relay behind a listener.
func relay(addr net.Addr, to ...string) config.Mail {
	return config.Mail{
		RouterID: "lb01", To: to, From: "root@lb01", Relay: "127.0.0.1", Port: uint16(addr.(*net.TCPAddr).Port), Timeout: 5 * time.Second,
	}
}

// got returns the mails of a postbox, one per line.
func got(p *postbox.Postbox) (lines []string) {
	for _, m := range p.Mails() {
		lines = append(lines, m.To+": "+m.Subject+": "+m.Body)
	}
	return lines
}

// TestNothingIsLost: alerts wait while no relay accepts them, even across a restart. They are sent in order, each
// with its original time. One cause produces one log message.
func TestNothingIsLost(t *testing.T) {
	at, file, log := port.Hold(t, "127.0.0.1"), filepath.Join(t.TempDir(), "mail.json"), &await.Log{}
	before := Open(file, log.Logger())
	before.Use(relay(net.TCPAddrFromAddrPort(at), "ops@example.com", "root@example.com"))
	before.Send("VRRP Instance VI_1 - Entering MASTER state", "=> a <=")
	await.That(t, "the relay is tried", func() bool { return strings.Contains(await.Seen(t, log.String()), "mail alerts are waiting") })
	before.Send("VRRP Instance VI_1 - Entering BACKUP state", "=> b <=")
	sent := time.Now()
	before.Close(0)

	o := open(t, file, log)
	l := listen(t, at.String())
	box := postbox.New(t, l, postbox.Config{})
	o.Use(relay(l.Addr(), "ops@example.com"))
	o.Send("VRRP Instance VI_1 - Entering FAULT state", "=> c <=")
	want := []string{
		"ops@example.com: [lb01] VRRP Instance VI_1 - Entering MASTER state: => a <=",
		"root@example.com: [lb01] VRRP Instance VI_1 - Entering MASTER state: => a <=",
		"ops@example.com: [lb01] VRRP Instance VI_1 - Entering BACKUP state: => b <=",
		"root@example.com: [lb01] VRRP Instance VI_1 - Entering BACKUP state: => b <=",
		"ops@example.com: [lb01] VRRP Instance VI_1 - Entering FAULT state: => c <=",
	}
	await.That(t, "all arrive", func() bool { return await.Seen(t, len(box.Mails())) >= len(want) })
	if d := cmp.Diff(want, got(box)); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	if date, err := box.Mails()[0].Header.Date(); err != nil || date.After(sent) {
		t.Errorf("the first alert is of %v, %v, and was sent before %v", date, err, sent)
	}
	if n := strings.Count(log.String(), "level=WARN"); n != 1 {
		t.Errorf("%d warnings about one relay:\n%s", n, log)
	}
	await.That(t, "nothing is left on disk", func() bool {
		text, err := os.ReadFile(file)
		return await.Seen(t, err) == nil && await.Seen(t, len(text)) <= len("null")
	})
}

// TestRefusedRecipient: an address that the relay refuses does not keep alerts from the other recipients, and is
// logged once.
func TestRefusedRecipient(t *testing.T) {
	l, log := listen(t, "127.0.0.1:0"), &await.Log{}
	box := postbox.New(t, l, postbox.Config{Refuse: "gone@example.com"})
	o := open(t, filepath.Join(t.TempDir(), "mail.json"), log)
	o.Use(relay(l.Addr(), "gone@example.com", "ops@example.com"))
	o.Send("one", "=> 1 <=")
	o.Send("two", "=> 2 <=")
	await.That(t, "both arrive", func() bool { return await.Seen(t, len(box.Mails())) == 2 && await.Seen(t, o.left()) == 0 })
	if n := strings.Count(log.String(), "level="); n != 1 || !strings.Contains(log.String(), "to=gone@example.com") {
		t.Errorf("want one line about gone@example.com:\n%s", log)
	}
}

// TestSilentRelay: a relay that accepts connections but never answers blocks nobody. The number of waiting alerts
// is limited, and the newest ones are kept.
func TestSilentRelay(t *testing.T) {
	l, log := listen(t, "127.0.0.1:0"), &await.Log{}
	defer l.Close()
	o := open(t, filepath.Join(t.TempDir(), "mail.json"), log)
	r := relay(l.Addr(), "ops@example.com")
	r.Timeout = 2 * await.Patience // a sender that is blocked until then is noticed
	o.Use(r)
	o.Send("number 0", "")
	silent, err := l.Accept() // from now on the outbox waits for the relay's greeting
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	begun := time.Now()
	for n := 1; n < most+10; n++ {
		o.Send(fmt.Sprint("number ", n), "")
	}
	if took := time.Since(begun); took > await.Patience {
		t.Errorf("%d alerts took their sender %v", most+10, took)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if last := o.waiting[len(o.waiting)-1].Subject; len(o.waiting) != most || o.lost != 10 || last != fmt.Sprint("[lb01] number ", most+9) {
		t.Errorf("%d wait, the last one is %q, %d are lost", len(o.waiting), last, o.lost)
	}
}

// TestConnectTimeout: a relay that does not answer is given up after smtp_connect_timeout.
func TestConnectTimeout(t *testing.T) {
	l, log := listen(t, "127.0.0.1:0"), &await.Log{} // nobody accepts the connections
	defer l.Close()
	o := open(t, filepath.Join(t.TempDir(), "mail.json"), log)
	_, at, _ := net.SplitHostPort(l.Addr().String())
	text := "global_defs {\nnotification_email {\nops@example.com\n}\nsmtp_server 127.0.0.1 " + at + "\nsmtp_connect_timeout 1\n}\n"
	cfg, report := config.Load("a.conf", config.Options{FS: fstest.MapFS{"a.conf": {Data: []byte(text)}}, Dir: "/"})
	if len(report.Findings) > 0 {
		t.Fatal(report.Findings)
	}
	begun := time.Now()
	o.Use(cfg.Global.Mail)
	o.Send("one", "")
	await.That(t, "it is given up", func() bool { return strings.Contains(await.Seen(t, log.String()), "mail alerts are waiting") })
	if took := time.Since(begun); took > 5*time.Second {
		t.Errorf("it was waited for %v", took)
	}
}

// TestTLS: both with STARTTLS and with implicit TLS, the relay needs a certificate from the right authority, and
// then gets the password. Without TLS no password is sent.
func TestTLS(t *testing.T) {
	ca := authority.New(t, t.TempDir())
	certFile, keyFile := ca.Issue(t, "relay", &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	cert, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	server := &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("a secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name   string
		how    config.MailTLS
		ca     string
		server postbox.Config
		taken  bool
	}{
		{"starttls", config.MailStartTLS, ca.File, postbox.Config{TLS: server, Password: "a secret"}, true},
		{"from the start", config.MailImplicitTLS, ca.File, postbox.Config{Password: "a secret"}, true},
		{"another password", config.MailStartTLS, ca.File, postbox.Config{TLS: server, Password: "another"}, false},
		{"another authority", config.MailStartTLS, "", postbox.Config{TLS: server, Password: "a secret"}, false},
		{"no STARTTLS offered", config.MailStartTLS, ca.File, postbox.Config{Password: "a secret"}, false},
		{"in clear", config.MailClear, ca.File, postbox.Config{Password: "a secret"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l, log := listen(t, "127.0.0.1:0"), &await.Log{}
			addr := l.Addr()
			if tt.how == config.MailImplicitTLS {
				l = tls.NewListener(l, server)
			}
			box := postbox.New(t, l, tt.server)
			r := relay(addr, "ops@example.com")
			r.TLS, r.CAFile, r.Username, r.PasswordFile = tt.how, tt.ca, "lb", password
			o := open(t, filepath.Join(t.TempDir(), "mail.json"), log)
			o.Use(r)
			o.Send("one", "=> 1 <=")
			if tt.taken {
				await.That(t, "it arrives", func() bool { return await.Seen(t, len(box.Mails())) == 1 })
				return
			}
			await.That(t, "the log says that it waits", func() bool {
				return strings.Contains(await.Seen(t, log.String()), "mail alerts are waiting")
			})
			if len(box.Mails()) > 0 || o.left() != 1 || strings.Contains(log.String(), "secret") {
				t.Errorf("%d taken, %d left:\n%s", len(box.Mails()), o.left(), log)
			}
		})
	}
}
