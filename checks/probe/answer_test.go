package probe

import (
	"bytes"
	"context"
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/solovip/solovip/config/virtual"
)

// talkTo returns the outcome for a server that answers with what a reader has.
func talkTo(t *testing.T, u virtual.URL, answer io.Reader) Outcome {
	t.Helper()
	u.Path = "/"
	p, err := New(get(netip.MustParseAddrPort("10.0.0.1:80"), u))
	if err != nil {
		t.Fatal(err)
	}
	return p.(*httpProber).talk(struct {
		io.Reader
		io.Writer
	}{answer, io.Discard})
}

// TestSloppyAnswers: a server that keepalived keeps in the pool stays there, however its answer is split into packets. A broken one does not.
func TestSloppyAnswers(t *testing.T) {
	const (
		ok     = "HTTP/1.1 200 OK\r\n"
		page   = "Content-Length: 11\r\n\r\nhello world"
		chunks = ok + "Transfer-Encoding: chunked\r\n\r\n"
	)
	var (
		anything = virtual.URL{}
		hello    = virtual.URL{Digest: helloDigest}
		world    = virtual.URL{Regex: &virtual.Regex{Source: "world$"}}
		noError  = virtual.URL{Regex: &virtual.Regex{Source: "error", NoMatch: true}}
		endless  = virtual.URL{Regex: &virtual.Regex{Source: `^(a|aa)+\1$`, NoMatch: true}}
	)
	for _, row := range []struct {
		name, answer string
		url          virtual.URL
		stays        bool   // the server keeps the connection open after its answer
		why          string // part of the reason; empty: success
	}{
		{"HTTP/2 in text", "HTTP/2 200 OK\r\n" + page, hello, true, ""},
		{"lower case", "http/1.1 200 ok\r\ncontent-length:11\r\n\r\nhello world", hello, true, ""},
		{"another protocol", "ICY 200 OK\r\n" + page, hello, true, ""},
		{"blanks", "\r\nHTTP/1.1  200OK \r\n" + page, hello, true, ""},
		{"LF alone", "HTTP/1.1 200 OK\nA: b\n\nhello world", hello, false, ""},
		{"lines that are no fields", ok + " Server: sh\r\nMonday\r\nMon Mar  1 10:00:00\r\nA: \x1b[32m\r\n: \x00\r\n" + page, hello, true, ""},
		{"a long line", ok + "Cookie: " + strings.Repeat("a", 10_000) + "\r\n" + page, hello, true, ""},
		{"too large a length", ok + "Content-Length: 40\r\n\r\nhello world", anything, false, ""},
		{"the same with a digest", ok + "Content-Length: 40\r\n\r\nhello world", hello, false, ""},
		{"the same with a regex", ok + "Content-Length: 40\r\n\r\nhello world", world, false, ""},
		{"two lengths", ok + "Content-Length: 4\r\n" + page, hello, false, ""},
		{"the same length twice", ok + "Content-Length: 11\r\n" + page, hello, true, ""},
		{"an empty length", ok + "Content-Length: \r\n\r\nhello world", hello, false, ""},
		{"a negative length", ok + "Content-Length: -1\r\n\r\nhello world", hello, false, ""},
		{"identity", ok + "Transfer-Encoding: identity\r\n" + page, hello, true, ""},
		{"no chunks", chunks + "hello world", hello, false, ""},
		{"no last chunk", chunks + "b\r\nhello world\r\n", hello, false, ""},
		{"chunks with more", chunks + "B;a=b\nhello world\n0\r\nA: b\r\n\r\n", hello, true, ""},
		{"no content", "HTTP/1.1 204 No Content\r\n\r\n", anything, true, ""},
		{"a whole page without an error", ok + page, noError, true, ""},

		{"sloppy and ill", "http/2 503 Busy\r\nMonday\r\n" + page, anything, false, "status 503 Busy"},
		{"four digits", "HTTP/1.1 2000 OK\r\n" + page, anything, false, "malformed HTTP"},
		{"SSH", "SSH-2.0-box\r\n", anything, true, "malformed HTTP"},
		{"hangs in the header", ok, anything, true, "no answer in time"},
		{"hangs in the page", ok + page[:len(page)-1], anything, true, "no answer in time"},
		{"hangs between chunks", chunks + "5\r\nhello\r\n", anything, true, "no answer in time"},
		{"half a page may hide an error", ok + page[:len(page)-1], noError, false, "the body was cut off after 10 bytes"},
		{"half of the chunks, too", chunks + "5\r\nhello\r\n", noError, false, "the body was cut off after 5 bytes"},
	} {
		for _, packets := range []func(io.Reader) io.Reader{iotest.HalfReader, iotest.OneByteReader} {
			answer := packets(strings.NewReader(row.answer))
			if row.stays {
				answer = io.MultiReader(answer, iotest.ErrReader(errTimeout))
			}
			if got := talkTo(t, row.url, answer); got.OK != (row.why == "") || !strings.Contains(got.Why, row.why) {
				t.Errorf("%s: %+v, want %q", row.name, got, row.why)
			}
		}
	}
	if got := talkTo(t, world, strings.NewReader(ok+"Content-Length: 2\r\n\r\nhello world")); !got.OK {
		t.Errorf("too small a length: %+v", got)
	}
	if got := talkTo(t, endless, strings.NewReader(ok+"\r\n"+strings.Repeat("a", 200)+"!")); got.OK || !strings.Contains(got.Why, "more than a second") {
		t.Errorf("a search without an end: %+v", got)
	}
}

// TestPlainAnswerIsCheap: without digest and regex, the cost of an answer does not grow with its header or its body.
func TestPlainAnswerIsCheap(t *testing.T) {
	text := []byte("HTTP/1.1 200 OK\r\n" + strings.Repeat("Server: nginx\r\n", 20) + "Content-Length: 50000\r\n\r\n" + strings.Repeat("a", 50000))
	answer := bytes.NewReader(nil)
	var conn io.ReadWriter = struct {
		io.Reader
		io.Writer
	}{answer, io.Discard}
	q := request{target: netip.MustParseAddrPort("10.0.0.1:80"), url: &virtual.URL{Path: "/"}}
	const most = 4 // one for the status line; the race detector makes the pool drop some buffers
	if n := testing.AllocsPerRun(200, func() {
		answer.Reset(text)
		if page, err := exchange(conn, q); err != nil || page.Size != 50000 {
			t.Errorf("%+v, %v", page, err)
		}
	}); n > most {
		t.Errorf("%v allocations, want %d at most", n, most)
	}
}

// TestBrokenCheck: a checker that could not be built never succeeds, and says why.
func TestBrokenCheck(t *testing.T) {
	for _, ignored := range []bool{false, true} {
		w, err := NewWatcher(virtual.Checker{Check: virtual.BrokenCheck{Name: "HTTP_GET", Why: "x.conf:7:7: regex", Ignored: ignored}}, Options{})
		if err != nil || w == nil {
			t.Fatal(w, err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var got Outcome
		w.Watch(ctx, func(o Outcome) { got = o; cancel() })
		if want := (Outcome{Unknown: ignored, Why: "HTTP_GET cannot be used: x.conf:7:7: regex"}); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}
