package probe

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"sync"

	"github.com/solovip/solovip/config/virtual"
)

const (
	// maxHeader is the maximum size of the header of an answer. A longer one is a failure.
	maxHeader = 256 << 10
	// maxBody is how much of a body is kept for regular expressions. The digest covers the whole body.
	maxBody = 4 << 20
	// maxInterim is the maximum number of interim answers (RFC 9110, section 15.2) before the final one.
	maxInterim = 8
	// userAgent is the same as keepalived's, because people use it to filter the logs of their servers.
	userAgent = "KeepAliveClient"
)

// Page is a page that was fetched.
type Page struct {
	Protocol   string // "HTTP/1.1"
	Status     int
	StatusText string // "404 Not Found"
	Header     http.Header
	Body       []byte // the first 4 MiB
	Size       int64  // of the whole body
	Digest     string // MD5 of the whole body, in lower-case hexadecimal
	// ChunkedDigest is the digest of the body including the lengths of its chunks, which is how keepalived
	// computes it for HTTP/1.1. It is empty if the body was not chunked.
	ChunkedDigest string

	cut bool // the connection has ended before the end that the server had announced
}

// Fetch fetches the first URL of an HTTP_GET or SSL_GET like the checker does, but does not evaluate the page.
func Fetch(ctx context.Context, c virtual.Checker) (Page, error) {
	check, ok := c.Check.(virtual.HTTPCheck)
	if !ok || len(check.URLs) == 0 {
		return Page{}, fmt.Errorf("%s cannot fetch a page: that requires an HTTP_GET or SSL_GET with a url", c.Check.Keyword())
	}
	return fetch(ctx, c, check, check.URLs[0], parts{header: true, body: true, digest: true})
}

// fetch fetches a page over a new connection.
func fetch(ctx context.Context, c virtual.Checker, check virtual.HTTPCheck, u virtual.URL, n parts) (Page, error) {
	page, err := fetchOnce(ctx, c, check, u, n)
	if err != nil && check.TLS != nil && !check.TLS.Verify && mended(err) {
		return fetchOnce(ctx, c, check, u, n)
	}
	return page, err
}

func fetchOnce(ctx context.Context, c virtual.Checker, check virtual.HTTPCheck, u virtual.URL, n parts) (Page, error) {
	conn, err := dial(ctx, c, "tcp")
	if err != nil {
		return Page{}, err
	}
	defer func() { _ = conn.Close() }() // everything needed has been read
	defer endWith(ctx, conn)()
	var page Page
	switch check.TLS {
	case nil:
		page, err = exchange(conn, request{check.Version, c.Target, &u, n, false})
	default:
		below := &ending{Conn: conn}
		var secured *tls.Conn
		if secured, err = secure(ctx, below, c, check, u); err != nil {
			return Page{}, handshakeError(c.Target, err, check.TLS.Verify)
		}
		if check.Version == virtual.HTTP2 {
			page, err = exchange2(ctx, secured, c.Target, u, n)
			break
		}
		compliant := check.TLS.Compliant || u.Compliant
		page, err = exchange(secured, request{check.Version, c.Target, &u, n, compliant})
		if err == nil && compliant && below.ended {
			err = errors.New("the server ended the connection without close_notify")
		}
	}
	switch {
	case ctx.Err() != nil: // a partial answer could be misinterpreted
		return Page{}, fmt.Errorf("%s%s: %w", c.Target, u, errTimeout)
	case err != nil:
		return Page{}, fmt.Errorf("%s%s: %w", c.Target, u, bare(err))
	}
	return page, nil
}

// request is a request by HTTP/1.
type request struct {
	version virtual.HTTPVersion
	target  netip.AddrPort
	url     *virtual.URL
	needs   parts
	toEnd   bool // after the page, read until the server properly ends the connection
}

// appendTo appends the same text as keepalived sends.
func (q request) appendTo(b []byte) []byte {
	version, end := " HTTP/1.0", ""
	switch q.version {
	case virtual.HTTP10, virtual.HTTP2:
	case virtual.HTTP10Close:
		end = "Connection: close\r\n"
	case virtual.HTTP11:
		version, end = " HTTP/1.1", "Connection: close\r\n"
	}
	for _, part := range [...]string{"GET ", q.url.Path, version, "\r\nUser-Agent: " + userAgent + "\r\n", end, "Host: ", q.url.Host} {
		b = append(b, part...)
	}
	if q.url.Host == "" {
		b = q.target.AppendTo(b)
	}
	if q.url.Authorization != "" {
		b = append(b, "\r\nAuthorization: "+q.url.Authorization...)
	}
	return append(b, "\r\n\r\n"...)
}

// exchange requests a page by HTTP/1 and reads it.
func exchange(conn io.ReadWriter, q request) (Page, error) {
	r := readers.Get().(*answerReader) //nolint:forcetypeassert // the pool has nothing else
	defer func() {
		r.in.Reset(nil)
		r.body = body{} // it may be large
		readers.Put(r)
	}()
	r.scratch = q.appendTo(r.scratch[:0])
	if _, err := conn.Write(r.scratch); err != nil {
		return Page{}, err
	}
	r.in.Reset(conn)
	page, err := r.read(q.needs)
	if err == nil && q.toEnd {
		_, err = io.Copy(io.Discard, r.in)
	}
	return page, err
}

// readers has buffers for answers, of which there may be thousands a second.
var readers = sync.Pool{New: func() any { return &answerReader{in: bufio.NewReader(nil)} }} //nolint:gochecknoglobals // a cache

// exchange2 requests a page by HTTP/2.
func exchange2(ctx context.Context, conn *tls.Conn, target netip.AddrPort, u virtual.URL, n parts) (Page, error) {
	if conn.ConnectionState().NegotiatedProtocol != "h2" {
		return Page{}, errors.New("the server does not speak HTTP/2")
	}
	path, err := url.ParseRequestURI(u.Path)
	if err != nil {
		return Page{}, err
	}
	path.Scheme, path.Host = "https", cmp.Or(u.Host, target.String())
	t := &http.Transport{
		ForceAttemptHTTP2: true, DisableCompression: true, MaxResponseHeaderBytes: maxHeader,
		DialTLSContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	defer t.CloseIdleConnections()
	req := (&http.Request{Method: http.MethodGet, URL: path, Header: http.Header{"User-Agent": {userAgent}}}).WithContext(ctx)
	response, err := t.RoundTrip(req)
	if err != nil {
		return Page{}, err
	}
	defer func() { _ = response.Body.Close() }()
	content := newBody(n)
	if _, err := io.Copy(&content, response.Body); err != nil {
		return Page{}, fmt.Errorf("cannot read the body of the HTTP response: %w", bare(err))
	}
	page := Page{Protocol: response.Proto, Status: response.StatusCode, Header: response.Header}
	page.StatusText = strconv.Itoa(page.Status) + " " + http.StatusText(page.Status)
	content.finish(&page)
	return page, nil
}

// ending is a connection that records whether the other side has closed it. TLS that ends properly does not
// read that far. Without this, package tls would treat a connection that was cut off as properly ended.
type ending struct {
	net.Conn
	ended bool
}

func (e *ending) Read(p []byte) (int, error) {
	n, err := e.Conn.Read(p)
	e.ended = e.ended || errors.Is(err, io.EOF)
	return n, err
}
