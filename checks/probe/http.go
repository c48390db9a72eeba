package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/internal/text/pcre"
)

// httpProber implements HTTP_GET and SSL_GET: a page has to be available and match the configuration.
type httpProber struct {
	c     virtual.Checker
	check virtual.HTTPCheck
	url   virtual.URL
	regex *pcre.Regexp // nil: any body is accepted
}

func newHTTP(c virtual.Checker, check virtual.HTTPCheck) (Prober, error) {
	if len(check.URLs) == 0 {
		return nil, fmt.Errorf("%s has no url", check.Keyword())
	}
	p := &httpProber{c: c, check: check, url: check.URLs[0]}
	if p.url.Regex != nil {
		var err error
		if p.regex, err = pcre.Compile(p.url.Regex.Source); err != nil {
			return nil, fmt.Errorf("cannot compile the regex of %s: %w", p.url, err)
		}
	}
	return p, nil
}

func (p *httpProber) Probe(ctx context.Context) Outcome {
	return p.outcome(fetch(ctx, p.c, p.check, p.url, p.needs()))
}

func (p *httpProber) needs() parts { return parts{body: p.regex != nil, digest: p.url.Digest != ""} }

// polled leaves TLS and regular expressions to goroutines, because they may compute for long.
func (p *httpProber) polled() (*virtual.Checker, func(io.ReadWriter) Outcome, bool) {
	return &p.c, p.talk, p.check.TLS == nil && p.regex == nil
}

func (p *httpProber) talk(conn io.ReadWriter) Outcome {
	page, err := exchange(conn, request{p.check.Version, p.c.Target, &p.url, p.needs(), false})
	if errors.Is(err, errTimeout) {
		err = errTimeout
	}
	if err != nil {
		err = fmt.Errorf("%s%s: %w", p.c.Target, p.url, bare(err))
	}
	return p.outcome(page, err)
}

func (p *httpProber) outcome(page Page, err error) Outcome {
	if err != nil {
		return failed(err)
	}
	if why := p.judge(page); why != "" {
		return failed(fmt.Errorf("%s%s: %s", p.c.Target, p.url, why))
	}
	return Outcome{OK: true}
}

// judge returns why a page does not match the configuration; empty: it does.
func (p *httpProber) judge(page Page) string {
	in := func(r virtual.StatusRange) bool { return r.First <= page.Status && page.Status <= r.Last }
	switch {
	case !slices.ContainsFunc(p.url.Status, in):
		return fmt.Sprintf("status %s, not %s", page.StatusText, ranges(p.url.Status))
	case p.url.Digest != "" && p.url.Digest != page.Digest && p.url.Digest != page.ChunkedDigest:
		return fmt.Sprintf("digest %s, not %s", page.Digest, p.url.Digest)
	case p.regex != nil:
		return p.search(page)
	}
	return ""
}

// search returns why the regular expression fails a page; empty: it does not. What could not be searched never passes.
func (p *httpProber) search(page Page) string {
	re := p.url.Regex
	at, err := p.regex.Index(page.Body[min(re.Min, len(page.Body)):])
	switch found := at >= 0 && (re.Max == 0 || at+re.Min <= re.Max); {
	case err != nil:
		return fmt.Sprintf("regex %q: %v", re.Source, err)
	case found && re.NoMatch:
		return fmt.Sprintf("the body matches %q", re.Source)
	case !found && !re.NoMatch:
		return fmt.Sprintf("the body does not match %q", re.Source)
	case re.NoMatch && page.cut:
		return fmt.Sprintf("the body was cut off after %d bytes, so the missing part could still match %q", page.Size, re.Source)
	}
	return ""
}

// ranges formats status codes as in the configuration.
func ranges(all []virtual.StatusRange) string {
	var b bytes.Buffer
	for _, r := range all {
		if fmt.Fprintf(&b, " %d", r.First); r.Last != r.First {
			fmt.Fprintf(&b, "-%d", r.Last)
		}
	}
	return strings.TrimSpace(b.String())
}
