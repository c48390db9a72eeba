package probe

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/solovip/solovip/config/virtual"
)

// Limits for the answers of a mail server. RFC 5321, section 4.5.3.1.5, allows 512 bytes for a line of a
// reply; longer replies have several lines.
const (
	smtpLineBytes  = 1024
	smtpReplyLines = 100
)

// smtpProber implements SMTP_CHECK: the server has to send a greeting, accept HELO and answer QUIT.
type smtpProber struct {
	c    virtual.Checker
	helo string
}

func (p smtpProber) Probe(ctx context.Context) Outcome {
	return converse(ctx, p.c, "tcp", "smtp", func(conn net.Conn) error { return smtpTalk(conn, p.helo) })
}

// smtpTalk conducts the dialogue. Any answer to QUIT is accepted, as in keepalived: by then
// the server has shown that it works.
func smtpTalk(conn io.ReadWriter, helo string) error {
	r := bufio.NewReaderSize(conn, smtpLineBytes)
	for _, step := range []struct{ name, say, code string }{
		{"greeting", "", "220"},
		{"HELO", "HELO " + helo + "\r\n", "250"},
		{"QUIT", "QUIT\r\n", ""},
	} {
		if _, err := io.WriteString(conn, step.say); err != nil {
			return fmt.Errorf("%s: %w", step.name, readable(err))
		}
		line, err := smtpReply(r)
		if err != nil {
			return fmt.Errorf("%s: %w instead of %s", step.name, err, cmp.Or(step.code, "an answer"))
		}
		if step.code != "" && line[:3] != step.code {
			return fmt.Errorf("%s: %s instead of %s", step.name, quoted(line), step.code)
		}
	}
	return nil
}

// smtpReply reads a reply of one or more lines. It returns the last line, which starts with a three-digit
// code (RFC 5321, section 4.2.1).
func smtpReply(r *bufio.Reader) (string, error) {
	for range smtpReplyLines {
		raw, err := r.ReadSlice('\n')
		line := strings.TrimRight(string(raw), "\r\n")
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			return "", fmt.Errorf("got %s (a line longer than %d bytes)", quoted(line), smtpLineBytes)
		case err != nil && line != "":
			return "", fmt.Errorf("got the incomplete line %s (%w)", quoted(line), readable(err))
		case err != nil:
			return "", readable(err)
		case len(line) < 3 || strings.Trim(line[:3], "0123456789") != "" || len(line) > 3 && line[3] != ' ' && line[3] != '-':
			return "", fmt.Errorf("got %s (not an SMTP reply)", quoted(line))
		case len(line) == 3 || line[3] == ' ':
			return line, nil
		}
	}
	return "", fmt.Errorf("got a reply of more than %d lines", smtpReplyLines)
}
