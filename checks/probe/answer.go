package probe

import (
	"bufio"
	"bytes"
	"crypto/md5" //nolint:gosec // the digests of configurations are MD5; it secures nothing
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
)

// parts says what is kept of an answer besides its status. Most checks need nothing, and then reading allocates next to nothing.
type parts struct{ header, body, digest bool }

// answerReader reads an answer in HTTP/1. A check asks whether the server answers, so it takes what keepalived takes, and what
// net/http refuses: of the header only the status code has to make sense. A length or a chunk that is wrong ends the body with the
// connection. A body that hangs is still an error.
type answerReader struct {
	in      *bufio.Reader
	scratch []byte // for the request
	room    int    // how many more bytes the header may have
	body    body
	wire    hash.Hash // of a body with the lengths of its chunks; nil: not needed
}

// framing is what a header says about the end of the body.
type framing struct {
	length  int64 // unstated, or a number of bytes
	chunked bool
	lengths int // how many lines state a length
}

// unstated is the length of a body that ends with the connection.
const unstated = math.MaxInt64

var (
	errLongHeader = fmt.Errorf("the HTTP response header is longer than %d bytes", maxHeader)
	errNoHeader   = errors.New("the connection was closed before a complete HTTP response header arrived")
)

// read reads the final answer.
func (r *answerReader) read(n parts) (Page, error) {
	r.room, r.body, r.wire = maxHeader, newBody(n), nil
	for range maxInterim {
		page, frame, err := r.header(n.header)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = errNoHeader
		}
		if err != nil {
			return Page{}, err
		}
		switch page.Status {
		case http.StatusSwitchingProtocols, http.StatusNoContent, http.StatusNotModified: // RFC 9112, section 6.3
			frame = framing{}
		default:
			if page.Status < http.StatusOK {
				continue
			}
		}
		if err = r.content(frame); errors.Is(err, io.EOF) {
			page.cut = true
		} else if err != nil {
			return Page{}, fmt.Errorf("cannot read the body of the HTTP response: %w", bare(err))
		}
		r.body.finish(&page)
		page.ChunkedDigest = digest(r.wire)
		return page, nil
	}
	return Page{}, fmt.Errorf("the server sent %d interim (1xx) responses, but no final response", maxInterim)
}

// header reads a status line and the lines up to the empty one.
func (r *answerReader) header(keep bool) (page Page, frame framing, err error) {
	var line []byte
	for len(line) == 0 {
		if line, err = r.line(); err != nil {
			return page, frame, err
		}
		line = bytes.TrimSpace(line)
	}
	if page, err = statusLine(string(line)); err != nil {
		return page, frame, err
	}
	if frame.length = unstated; keep {
		page.Header = http.Header{}
	}
	for {
		if line, err = r.line(); err != nil || isEmpty(line) {
			return page, frame, err
		}
		name, value, is := bytes.Cut(line, []byte(":"))
		if !is {
			continue
		}
		name, value = bytes.TrimSpace(name), bytes.TrimSpace(value)
		if frame.note(name, value); keep {
			page.Header.Add(string(name), string(value))
		}
	}
}

// statusLine reads a line such as "HTTP/1.1 200 OK". Its first word may be any: streaming servers say ICY or RTSP/1.0.
func statusLine(line string) (Page, error) {
	const digits = 3
	if i := strings.IndexAny(line, " \t"); i > 0 {
		text := strings.TrimLeft(line[i:], " \t")
		if len(text)-len(strings.TrimLeft(text, "0123456789")) == digits && text[0] != '0' {
			code, err := strconv.Atoi(text[:digits])
			return Page{Protocol: line[:i], Status: code, StatusText: text}, err
		}
	}
	return Page{}, fmt.Errorf("malformed HTTP: the answer begins with %s", quoted(line))
}

// note takes what a line of the header says about the end of the body. Lengths that differ say nothing.
func (f *framing) note(name, value []byte) {
	switch {
	case bytes.EqualFold(name, []byte("Transfer-Encoding")):
		last := value[bytes.LastIndexByte(value, ',')+1:]
		f.chunked = bytes.EqualFold(bytes.TrimSpace(last), []byte("chunked"))
	case bytes.EqualFold(name, []byte("Content-Length")):
		length, err := strconv.ParseInt(string(value), 10, 64)
		if f.lengths++; err != nil || length < 0 || f.lengths > 1 && length != f.length {
			length = unstated
		}
		f.length = length
	}
}

// line returns the next line with its end, valid until the next read. With an error it returns what there was.
func (r *answerReader) line() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		long := bytes.Clone(line)
		for errors.Is(err, bufio.ErrBufferFull) && len(long) <= r.room {
			line, err = r.in.ReadSlice('\n')
			long = append(long, line...)
		}
		line = long
	}
	if r.wire != nil {
		r.wire.Write(line)
	}
	if r.room -= len(line); r.room < 0 {
		err = errLongHeader
	}
	return line, err
}

func isEmpty(line []byte) bool { return len(bytes.TrimRight(line, "\r\n")) == 0 }

// content reads the body. io.EOF means that the connection has ended before the end that the server had announced.
func (r *answerReader) content(f framing) error {
	if !f.chunked {
		err := r.copy(f.length)
		if more, _ := r.in.Peek(r.in.Buffered()); r.body.keep { // the length was too small; more is not awaited, as it may never come
			r.body.show(more)
		}
		return err
	}
	if r.body.sum != nil {
		r.wire = md5.New() //nolint:gosec // not used for security
	}
	for {
		r.room = maxHeader
		line, err := r.line()
		if err == nil && isEmpty(line) { // the end of the chunk before
			line, err = r.line()
		}
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, errLongHeader) {
			return err
		}
		number, _, _ := bytes.Cut(line, []byte(";"))
		size, wrong := strconv.ParseUint(string(bytes.TrimSpace(number)), 16, 62)
		switch {
		case len(line) == 0:
			return err
		case wrong != nil: // these are no chunks
			r.body.add(line)
			return r.copy(unstated)
		case size == 0:
			return r.trailer()
		}
		if err := r.copy(int64(size)); err != nil {
			return err
		}
	}
}

// trailer skips the lines after the last chunk. The body is whole without them.
func (r *answerReader) trailer() error {
	for {
		switch line, err := r.line(); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil || isEmpty(line):
			return err
		}
	}
}

// copy adds so many bytes to the body.
func (r *answerReader) copy(length int64) error {
	for left := length; left > 0; {
		if _, err := r.in.Peek(1); err != nil {
			if length == unstated && errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		part, _ := r.in.Peek(int(min(left, int64(r.in.Buffered())))) // it is in the buffer
		if r.body.add(part); r.wire != nil {
			r.wire.Write(part)
		}
		_, _ = r.in.Discard(len(part)) // the same
		left -= int64(len(part))
	}
	return nil
}

// body collects what is needed of the body of a page.
type body struct {
	keep bool
	kept []byte
	size int64
	sum  hash.Hash // nil: not needed
}

func newBody(n parts) body {
	b := body{keep: n.body}
	if n.digest {
		b.sum = md5.New() //nolint:gosec // not used for security
	}
	return b
}

func (b *body) add(part []byte) {
	if b.show(part); b.sum != nil {
		b.sum.Write(part)
	}
}

// show adds a part that counts for a regular expression, but not for the digest.
func (b *body) show(part []byte) {
	if b.size += int64(len(part)); b.keep {
		b.kept = append(b.kept, part[:min(len(part), maxBody-len(b.kept))]...)
	}
}

// Write implements io.Writer.
func (b *body) Write(part []byte) (int, error) {
	b.add(part)
	return len(part), nil
}

// finish hands the body over to its page.
func (b *body) finish(page *Page) {
	page.Body, page.Size, page.Digest = b.kept, b.size, digest(b.sum)
}

// digest returns a sum in hexadecimal; empty: there is none.
func digest(sum hash.Hash) string {
	if sum == nil {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}
