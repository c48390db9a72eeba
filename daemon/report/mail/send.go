package mail

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/mail"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	gomail "github.com/wneessen/go-mail"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/async/wait"
)

// sender is the state of sendAll.
type sender struct {
	*Outbox

	since   time.Time       // when the relay stopped accepting mail; zero: it accepts mail, as far as is known
	refused map[string]bool // recipients that the relay refuses and for which that was logged
}

// sendAll sends the waiting alerts, until ctx ends.
func (o *Outbox) sendAll(ctx context.Context) {
	s := sender{Outbox: o, refused: map[string]bool{}}
	for pause := time.Duration(0); ; {
		more, again := o.more, (<-chan time.Time)(nil)
		if pause > 0 {
			more, again = nil, time.After(pause) // new alerts wait for the next attempt, too
		}
		select {
		case <-ctx.Done():
			return
		case <-more:
		case <-again:
		case <-o.another:
			pause = 0
		}
		if s.round(ctx) {
			pause = 0
		} else {
			pause = min(max(2*pause, firstPause), lastPause)
		}
	}
}

// round tries to send everything that is waiting, and reports whether it succeeded.
func (s *sender) round(ctx context.Context) bool {
	s.forgetOld()
	s.mu.Lock()
	relay, letters := s.relay, slices.Clone(s.waiting)
	s.mu.Unlock()
	if relay.Relay == "" || len(letters) == 0 {
		return true
	}
	client, err := dial(ctx, relay)
	if err != nil {
		s.fails(relay, err)
		return false
	}
	defer client.Close() // everything accepted has been confirmed
	var failed error
	for _, l := range letters {
		err := l.send(client, relay)
		refusal, answered := errors.AsType[*gomail.SendError](err)
		switch {
		case err == nil:
			s.refused[l.To] = false
			s.done(l)
		case answered && refusal.ErrorCode()/100 == 5 && refusal.Reason != gomail.ErrSMTPMailFrom:
			if !s.refused[l.To] {
				s.log.Error("the mail relay has permanently rejected mail to a recipient, "+
					"so the alerts for that recipient are dropped", "to", l.To, "relay", relay.Relay, "err", err)
			}
			s.refused[l.To] = true
			s.done(l)
		case answered && refusal.ErrorCode() != 0 && refusal.Reason != gomail.ErrSMTPMailFrom:
			failed = err // it may succeed later; the others need not wait for it
		default:
			s.fails(relay, err)
			return false
		}
	}
	if failed != nil {
		s.fails(relay, failed)
		return false
	}
	if !s.since.IsZero() {
		s.log.Info("the relay accepts mail alerts again", "relay", relay.Relay, "after", time.Since(s.since).Round(time.Second))
		s.since = time.Time{}
	}
	return true
}

// fails logs that alerts are waiting: once, until they can be sent again.
func (s *sender) fails(relay config.Mail, err error) {
	if s.since.IsZero() {
		s.since = time.Now()
		s.log.Warn("mail alerts are waiting: the relay does not accept them", "relay", relay.Relay, "port", relay.Port, "err", err)
	}
}

// done removes a letter from the outbox.
func (s *sender) done(l *letter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = slices.DeleteFunc(s.waiting, func(o *letter) bool { return o == l })
	wait.Wake(s.changed)
}

// forgetOld removes alerts that were tried for too long, and logs how many were lost.
func (s *sender) forgetOld() {
	s.mu.Lock()
	before := len(s.waiting)
	s.waiting = slices.DeleteFunc(s.waiting, func(l *letter) bool { return time.Since(l.At) > oldest })
	lost := s.lost + before - len(s.waiting)
	s.lost = 0
	s.mu.Unlock()
	if lost > 0 {
		s.log.Error("mail alerts were dropped, because the queue was full or they had been queued for too long", "alerts", lost)
		wait.Wake(s.changed)
	}
}

// SendNow sends an alert to all recipients without an outbox, for a caller that has to know whether it got out. It returns nil
// if the relay has accepted it for at least one of them.
func SendNow(ctx context.Context, relay config.Mail, subject, body string) error {
	if relay.Relay == "" || len(relay.To) == 0 {
		return errors.New("cannot send mail: set both smtp_server and notification_email in global_defs")
	}
	client, err := dial(ctx, relay)
	if err != nil {
		return fmt.Errorf("cannot send through the mail relay %s: %w", relay.Relay, err)
	}
	defer client.Close() // everything accepted has been confirmed
	var failed []error
	for _, to := range relay.To {
		l := letter{At: time.Now(), To: to, Subject: "[" + relay.RouterID + "] " + subject, Body: body}
		if err := l.send(client, relay); err != nil {
			failed = append(failed, err)
		}
	}
	if len(failed) < len(relay.To) {
		return nil
	}
	return fmt.Errorf("cannot send through the mail relay %s: %w", relay.Relay, errors.Join(failed...))
}

// dial connects to the relay, with TLS and authentication if configured.
func dial(ctx context.Context, relay config.Mail) (*gomail.Client, error) {
	roots, err := authorities(relay.CAFile)
	if err != nil {
		return nil, err
	}
	options := []gomail.Option{
		gomail.WithPort(int(relay.Port)), gomail.WithTimeout(relay.Timeout), gomail.WithoutNoop(),
		gomail.WithTLSConfig(&tls.Config{ServerName: relay.Relay, RootCAs: roots, MinVersion: tls.VersionTLS12}),
	}
	if relay.HELO != "" {
		options = append(options, gomail.WithHELO(relay.HELO))
	}
	switch relay.TLS {
	case config.MailClear:
		options = append(options, gomail.WithTLSPolicy(gomail.NoTLS))
	case config.MailStartTLS:
		options = append(options, gomail.WithTLSPolicy(gomail.TLSMandatory))
	case config.MailImplicitTLS:
		options = append(options, gomail.WithSSL())
	}
	if relay.Username != "" {
		password, err := os.ReadFile(relay.PasswordFile)
		if err != nil {
			return nil, err
		}
		options = append(options, gomail.WithSMTPAuth(gomail.SMTPAuthAutoDiscover),
			gomail.WithUsername(relay.Username), gomail.WithPassword(strings.TrimRight(string(password), "\r\n")))
	}
	client, err := gomail.NewClient(relay.Relay, options...)
	if err != nil {
		return nil, err
	}
	return client, client.DialWithContext(ctx)
}

// CheckFiles returns an error if no mail could be sent because of the files that the settings name.
func CheckFiles(relay config.Mail) error {
	_, err := authorities(relay.CAFile)
	if err == nil && relay.Username != "" {
		_, err = os.ReadFile(relay.PasswordFile)
	}
	return err
}

// authorities returns the trusted certificate authorities; nil: those of the system.
func authorities(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil //nolint:nilnil // nil means that in crypto/tls
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no certificate in PEM format", file)
	}
	return pool, nil
}

// send sends the letter. Its date is the time of the event, even if it is sent much later.
func (l *letter) send(client *gomail.Client, relay config.Mail) error {
	m, plain := gomail.NewMsg(), gomail.NoEncoding // so that mail filters see the plain text
	if strings.ContainsFunc(l.Body, func(r rune) bool { return r > unicode.MaxASCII }) {
		plain = gomail.EncodingQP
	}
	m.SetAddrHeaderFromMailAddress(gomail.HeaderFrom, &mail.Address{Address: relay.From})
	m.SetAddrHeaderFromMailAddress(gomail.HeaderTo, &mail.Address{Address: l.To})
	m.Subject(l.Subject)
	m.SetDateWithValue(l.At)
	m.SetGenHeader(gomail.HeaderXMailer, "solovip")
	m.SetGenHeader("Auto-Submitted", "auto-generated") // prevents automatic replies: RFC 3834 section 5
	m.SetBodyString(gomail.TypeTextPlain, l.Body+"\r\n", gomail.WithPartEncoding(plain))
	err := client.Send(m)
	if m.IsDelivered() {
		return nil // the error came after the delivery
	}
	return err
}
