package postbox

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/mail"
	"strings"
	"sync"
	"testing"
)

// Mail is an accepted mail.
type Mail struct {
	Hello   string // the client's name in HELO or EHLO
	To      string // recipients of the envelope, separated by spaces
	Subject string
	Body    string // without the newline at the end
	Header  mail.Header
}

// Config defines how a postbox behaves. The zero Config accepts everything.
type Config struct {
	TLS      *tls.Config // for STARTTLS; nil: not offered
	Password string      // required by AUTH PLAIN; empty: no authentication
	Refuse   string      // a recipient that is always refused
}

// Postbox is a mail server.
type Postbox struct {
	cfg Config

	mu  sync.Mutex // guards the field below
	all []Mail
}

// New serves a listener until the test ends.
func New(tb testing.TB, l net.Listener, cfg Config) *Postbox {
	tb.Helper()
	p := &Postbox{cfg: cfg}
	tb.Cleanup(func() { _ = l.Close() }) // the test may have closed it
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go p.serve(c)
		}
	}()
	return p
}

// Mails returns the mails accepted so far, in order.
func (p *Postbox) Mails() []Mail {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]Mail(nil), p.all...)
}

// serve handles a client until it disconnects.
func (p *Postbox) serve(c net.Conn) {
	defer func() { _ = c.Close() }() // the client may have disconnected
	in := bufio.NewScanner(c)
	say := func(line string) { _, _ = c.Write([]byte(line + "\r\n")) } // an error means that the client is gone
	var hello string
	var to []string
	authorized := p.cfg.Password == ""
	say("220 postbox")
	for in.Scan() {
		word, rest, _ := strings.Cut(in.Text(), " ")
		switch word {
		case "HELO":
			hello = rest
			say("250 postbox")
		case "EHLO":
			hello = rest
			say("250-postbox")
			if p.cfg.TLS != nil {
				say("250-STARTTLS")
			}
			say("250 AUTH PLAIN")
		case "STARTTLS":
			say("220 go on")
			c = tls.Server(c, p.cfg.TLS)
			in = bufio.NewScanner(c)
		case "AUTH":
			text, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(rest, "PLAIN ")) // invalid text is a wrong password
			authorized = strings.HasSuffix(string(text), "\x00"+p.cfg.Password)
			say(map[bool]string{true: "235 welcome", false: "535 wrong"}[authorized])
		case "RCPT":
			addr := strings.Trim(strings.TrimPrefix(rest, "TO:"), "<>")
			if addr == p.cfg.Refuse || !authorized {
				say("550 nobody")
				continue
			}
			to = append(to, addr)
			say("250 yes")
		case "DATA":
			say("354 go on")
			if p.take(in, hello, strings.Join(to, " ")) {
				say("250 taken")
			}
			to = nil
		case "QUIT":
			say("221 bye")
			return
		default: // MAIL, RSET, NOOP
			say("250 yes")
		}
	}
}

// take reads a mail up to the line with a dot.
func (p *Postbox) take(in *bufio.Scanner, hello, to string) bool {
	var text strings.Builder
	for in.Scan() && in.Text() != "." {
		text.WriteString(in.Text() + "\n")
	}
	m, err := mail.ReadMessage(strings.NewReader(text.String()))
	if err != nil {
		return false
	}
	_, body, _ := strings.Cut(text.String(), "\n\n")
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = append(p.all, Mail{Hello: hello, To: to, Subject: m.Header.Get("Subject"), Body: strings.TrimSpace(body), Header: m.Header})
	return true
}
