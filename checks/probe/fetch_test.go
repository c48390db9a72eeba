package probe

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/config/virtual"
)

// replies runs a server that answers every request with the same text and then closes the connection.
func replies(t *testing.T, text string) netip.AddrPort {
	t.Helper()
	return listen(t, "127.0.0.1:0", func(conn net.Conn) { answerWith(conn, text) })
}

// answerWith reads a request and answers it.
func answerWith(conn net.Conn, text string) {
	defer func() { _ = conn.Close() }()
	for lines := bufio.NewScanner(conn); lines.Scan() && lines.Text() != ""; {
	}
	_, _ = io.WriteString(conn, text) // the client may have closed the connection already
}

// The digests of "hello world" as plain text, and sent in two chunks as below. For the latter, keepalived's
// genhash prints the second one.
const (
	helloDigest   = "5eb63bbbe01eeed093cb22bb8f5acdc3"
	chunked       = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n6\r\n world\r\n0\r\n\r\n"
	chunkedDigest = "fc3946cc674492e3e09d9e45c4c09023"
)

func TestAnswers(t *testing.T) {
	for _, row := range []struct {
		name, answer string
		url          virtual.URL
		why          string // part of the reason; empty: success
	}{
		{"body to the end", "HTTP/1.0 200 OK\r\n\r\nhello world", virtual.URL{Digest: helloDigest}, ""},
		{"body of a length", "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\nhello world and more", virtual.URL{Digest: helloDigest}, ""},
		{"chunks", chunked, virtual.URL{Digest: helloDigest}, ""},
		{"chunks with keepalived's digest", chunked, virtual.URL{Digest: chunkedDigest}, ""},
		{"chunks with another", chunked, virtual.URL{Digest: pageDigest}, "digest " + helloDigest},
		{"nothing", "", virtual.URL{}, "the connection was closed before a complete HTTP response header arrived"},
		{
			"half a header", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n",
			virtual.URL{},
			"the connection was closed before a complete HTTP response header arrived",
		},
		{"no HTTP", "220 mail.example.org ESMTP\r\n", virtual.URL{}, "malformed HTTP"},
		{"no reason", "HTTP/1.1 200\r\n\r\n", virtual.URL{}, ""},
		{"half a body", "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\nhello", virtual.URL{Digest: helloDigest}, ", not " + helloDigest},
		{"continue", "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\n", virtual.URL{}, ""},
		{
			"continue for ever", strings.Repeat("HTTP/1.1 103 Early Hints\r\n\r\n", 100),
			virtual.URL{},
			"the server sent 8 interim (1xx) responses, but no final response",
		},
		{
			"endless header", "HTTP/1.1 200 OK\r\nA: " + strings.Repeat("a", maxHeader) + "\r\n\r\n",
			virtual.URL{},
			"the HTTP response header is longer than",
		},
		{
			"regex behind what is kept", "HTTP/1.0 200 OK\r\n\r\n" + strings.Repeat(" ", maxBody) + "x",
			virtual.URL{Regex: &virtual.Regex{Source: "x"}},
			"the body does not match",
		},
	} {
		t.Run(row.name, func(t *testing.T) {
			row.url.Path = "/"
			c := get(replies(t, row.answer), row.url)
			got := attempt(t, speaking(c, virtual.HTTP11))
			if got.OK != (row.why == "") || !strings.Contains(got.Why, row.why) {
				t.Errorf("%+v, want %q", got, row.why)
			}
		})
	}
}

// TestTokensAreNotShown: the reason for a failure ends up in logs and mails, so it has no secret of the URL in it.
func TestTokensAreNotShown(t *testing.T) {
	for _, answer := range []string{"", "HTTP/1.0 500 Error\r\n\r\n"} {
		got := attempt(t, get(replies(t, answer), virtual.URL{Path: "/health?token=hunter2"}))
		if got.OK || !strings.Contains(got.Why, "/health?token=") || strings.Contains(got.Why, "hunter2") {
			t.Errorf("%+v", got)
		}
	}
}

// cut is a TLS connection that closes without close_notify.
type cut struct{ *tls.Conn }

func (c cut) Close() error { return nil }

// TestAbruptEnd: a TLS connection may end without close_notify, unless tls_compliant is set.
func TestAbruptEnd(t *testing.T) {
	dir := t.TempDir()
	makeCertificates(t, dir)
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "server.pem"), filepath.Join(dir, "server-key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"HTTP/1.0 200 OK\r\n\r\nhello world", "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\nhello world"} {
		abrupt := listen(t, "127.0.0.1:0", func(conn net.Conn) {
			defer func() { _ = conn.Close() }()
			answerWith(cut{tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}})}, text)
		})
		u := virtual.URL{Path: "/", Digest: helloDigest}
		if got := attempt(t, over(get(abrupt, u), virtual.TLS{})); !got.OK {
			t.Errorf("%q: %+v", text, got)
		}
		for name, words := range map[string]string{
			"checker": "tls_compliant\nurl {\npath /\n}",
			"url":     "url {\npath /\ntls_compliant\n}",
		} {
			if got := attempt(t, written(t, abrupt, "", words)); got.OK || !strings.Contains(got.Why, "without close_notify") {
				t.Errorf("%q, tls_compliant of the %s: %+v", text, name, got)
			}
		}
	}
}

// TestRemovedWhileItWaits: an attempt ends at once when its check is removed.
func TestRemovedWhileItWaits(t *testing.T) {
	asked := make(chan struct{})
	silent := listen(t, "127.0.0.1:0", func(conn net.Conn) {
		_, _ = conn.Read(make([]byte, 1))
		close(asked)
		_, _ = io.Copy(io.Discard, conn)
	})
	p, err := New(get(silent, virtual.URL{Path: "/"}))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan Outcome)
	go func() { ended <- p.Probe(ctx) }()
	<-asked
	cancel()
	select {
	case got := <-ended:
		if got.OK {
			t.Errorf("%+v", got)
		}
	case <-time.After(20 * time.Second):
		t.Error("it waits on")
	}
}

// FuzzAnswer: no answer causes a panic or uses more memory than allowed.
func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{
		"", chunked, "HTTP/1.0 200 OK\r\n\r\nhello", "HTTP/1.1 204\r\nContent-Length: 5\r\n\r\n", "HTTP/1.1 100 \r\n\r\nHTTP/1.1 302 Found\r\nA: b\r\n c\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: A\r\n\r\nffffffffffffffff\r\nx", "HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		target := netip.MustParseAddrPort("10.0.0.1:80")
		conn := struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(text), io.Discard}
		page, err := exchange(conn, request{virtual.HTTP11, target, &virtual.URL{Path: "/"}, parts{true, true, true}, true})
		if err == nil && (page.Status < 100 || len(page.Digest) != 32) || len(page.Body) > maxBody || int64(len(page.Body)) > page.Size {
			t.Errorf("%+v", page)
		}
		if err != nil && page.Digest != "" && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%v and %+v", err, page)
		}
	})
}
