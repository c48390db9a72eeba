package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/virtual"
)

// httpProber implements HTTP_GET and SSL_GET: a page has to be available and match the configuration.
type httpProber struct {
	c     virtual.Checker
	check virtual.HTTPCheck
	url   virtual.URL
	regex *regexp.Regexp // nil: any body is accepted
}

func newHTTP(c virtual.Checker, check virtual.HTTPCheck) (Prober, error) {
	if len(check.URLs) == 0 {
		return nil, fmt.Errorf("%s has no url", check.Keyword())
	}
	p := &httpProber{c: c, check: check, url: check.URLs[0]}
	if p.url.Regex != nil {
		var err error
		if p.regex, err = regexp.Compile(p.url.Regex.Source); err != nil {
			return nil, fmt.Errorf("regex of %s: %w", p.url, err)
		}
	}
	return p, nil
}

func (p *httpProber) Probe(ctx context.Context) Outcome {
	return p.outcome(fetch(ctx, p.c, p.check, p.url))
}

// polled leaves TLS and regular expressions to goroutines, because they may compute for long.
func (p *httpProber) polled() (*virtual.Checker, func(io.ReadWriter) Outcome, bool) {
	return &p.c, p.talk, p.check.TLS == nil && p.regex == nil
}

func (p *httpProber) talk(conn io.ReadWriter) Outcome {
	page, err := exchange(conn, false, p.check.Version, p.c.Target, p.url)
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
	case p.regex != nil && p.matches(page.Body) == p.url.Regex.NoMatch:
		if p.url.Regex.NoMatch {
			return fmt.Sprintf("the body matches %q", p.url.Regex.Source)
		}
		return fmt.Sprintf("the body does not match %q", p.url.Regex.Source)
	}
	return ""
}

// matches reports whether the regular expression matches the body within the configured offsets.
func (p *httpProber) matches(body []byte) bool {
	re := p.url.Regex
	at := p.regex.FindIndex(body[min(re.Min, len(body)):])
	return at != nil && (re.Max == 0 || at[0]+re.Min <= re.Max)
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
