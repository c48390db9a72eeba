package probe

import (
	"bufio"
	"context"
	"crypto/md5" //nolint:gosec // the digests of configurations are MD5; it secures nothing
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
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
}

// Fetch fetches the first URL of an HTTP_GET or SSL_GET like the checker does, but does not evaluate the page.
func Fetch(ctx context.Context, c virtual.Checker) (Page, error) {
	check, ok := c.Check.(virtual.HTTPCheck)
	if !ok || len(check.URLs) == 0 {
		return Page{}, fmt.Errorf("%s does not fetch pages", c.Check.Keyword())
	}
	return fetch(ctx, c, check, check.URLs[0])
}

// fetch fetches a page over a new connection.
func fetch(ctx context.Context, c virtual.Checker, check virtual.HTTPCheck, u virtual.URL) (Page, error) {
	conn, err := dial(ctx, c, "tcp")
	if err != nil {
		return Page{}, err
	}
	defer func() { _ = conn.Close() }() // everything needed has been read
	defer endWith(ctx, conn)()
	var page Page
	switch check.TLS {
	case nil:
		page, err = exchange(conn, false, check.Version, c.Target, u)
	default:
		below := &ending{Conn: conn}
		var secured *tls.Conn
		if secured, err = secure(ctx, below, c, check, u); err != nil {
			return Page{}, fmt.Errorf("TLS with %s: %w", c.Target, bare(err))
		}
		if check.Version == virtual.HTTP2 {
			page, err = exchange2(ctx, secured, c.Target, u)
			break
		}
		compliant := check.TLS.Compliant || u.Compliant
		page, err = exchange(secured, compliant, check.Version, c.Target, u)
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

// request returns the same request as keepalived sends.
func request(v virtual.HTTPVersion, target netip.AddrPort, u virtual.URL) string {
	minor, end := 0, ""
	switch v {
	case virtual.HTTP10, virtual.HTTP2:
	case virtual.HTTP10Close:
		end = "Connection: close\r\n"
	case virtual.HTTP11:
		minor, end = 1, "Connection: close\r\n"
	}
	return fmt.Sprintf("GET %s HTTP/1.%d\r\nUser-Agent: %s\r\n%sHost: %s\r\n\r\n", u.Path, minor, userAgent, end, host(target, u))
}

// host returns the Host header of a request.
func host(target netip.AddrPort, u virtual.URL) string {
	if u.Host != "" {
		return u.Host
	}
	return target.String()
}

// exchange requests a page by HTTP/1 and reads it. If toEnd is set, it also reads until the
// server properly ends the connection.
func exchange(conn io.ReadWriter, toEnd bool, v virtual.HTTPVersion, target netip.AddrPort, u virtual.URL) (Page, error) {
	if _, err := io.WriteString(conn, request(v, target, u)); err != nil {
		return Page{}, err
	}
	in := &incoming{LimitedReader: io.LimitedReader{R: conn, N: maxHeader}, sum: md5.New()} //nolint:gosec // not used for security
	r := readers.Get().(*bufio.Reader)                                                      //nolint:forcetypeassert // the pool has nothing else
	r.Reset(in)
	defer readers.Put(r)
	page, err := answer(r, in)
	if err == nil && toEnd {
		_, err = io.Copy(io.Discard, r)
	}
	return page, err
}

// readers has buffers for answers, of which there may be thousands a second.
var readers = sync.Pool{New: func() any { return bufio.NewReader(nil) }} //nolint:gochecknoglobals // a cache

// incoming reads an answer. It limits the size of the header and computes the digest of the body.
type incoming struct {
	io.LimitedReader
	inBody bool
	sum    hash.Hash
}

func (in *incoming) Read(p []byte) (int, error) {
	n, err := in.LimitedReader.Read(p)
	if in.inBody {
		in.sum.Write(p[:n])
	}
	return n, err
}

// beginBody starts the body, including the part that is already buffered in r.
func (in *incoming) beginBody(r *bufio.Reader) error {
	begun, err := r.Peek(r.Buffered())
	in.sum.Write(begun)
	in.inBody, in.N = true, math.MaxInt64 // the size of the body is limited only by the time
	return err
}

// answer reads an HTTP/1 answer from r, which reads from in.
func answer(r *bufio.Reader, in *incoming) (Page, error) {
	for range maxInterim {
		response, err := http.ReadResponse(r, nil)
		switch {
		case in.N == 0:
			return Page{}, fmt.Errorf("the header of the answer is longer than %d bytes", maxHeader)
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return Page{}, errors.New("the connection ended before the header of the answer")
		case err != nil:
			return Page{}, err
		case response.StatusCode < 200 && response.StatusCode != http.StatusSwitchingProtocols:
			continue
		}
		if err := in.beginBody(r); err != nil {
			return Page{}, err
		}
		page, err := read(response)
		if len(response.TransferEncoding) > 0 {
			page.ChunkedDigest = hex.EncodeToString(in.sum.Sum(nil))
		}
		return page, err
	}
	return Page{}, fmt.Errorf("%d interim answers without a final one", maxInterim)
}

// read reads the body of an answer.
func read(response *http.Response) (Page, error) {
	defer func() { _ = response.Body.Close() }()
	page := Page{
		Protocol: response.Proto, Status: response.StatusCode, Header: response.Header,
		StatusText: strings.TrimSpace(response.Status),
	}
	sum := md5.New() //nolint:gosec // not used for security
	kept, err := io.ReadAll(io.TeeReader(io.LimitReader(response.Body, maxBody), sum))
	page.Body, page.Size = kept, int64(len(kept))
	if err == nil && len(kept) == maxBody {
		var rest int64
		rest, err = io.Copy(sum, response.Body)
		page.Size += rest
	}
	if err != nil {
		return page, fmt.Errorf("read the body: %w", bare(err))
	}
	page.Digest = hex.EncodeToString(sum.Sum(nil))
	return page, nil
}

// exchange2 requests a page by HTTP/2.
func exchange2(ctx context.Context, conn *tls.Conn, target netip.AddrPort, u virtual.URL) (Page, error) {
	if conn.ConnectionState().NegotiatedProtocol != "h2" {
		return Page{}, errors.New("the server does not speak HTTP/2")
	}
	path, err := url.ParseRequestURI(u.Path)
	if err != nil {
		return Page{}, err
	}
	path.Scheme, path.Host = "https", host(target, u)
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
	page, err := read(response)
	page.StatusText = strconv.Itoa(page.Status) + " " + http.StatusText(page.Status)
	return page, err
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
