package virtual

import (
	"maps"
	"slices"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// readHTTP reads the keywords of HTTP_GET and SSL_GET.
func (l *loader) readHTTP(c *checkerDraft, own []*syntax.Node) bool {
	var check HTTPCheck
	if c.block.Keyword() == "SSL_GET" {
		check.TLS = &TLS{Files: l.cfg.SSL}
	}
	urls, bad := 0, l.AnyBad(c.block, "url")
	for _, n := range own {
		switch n.Keyword() {
		case "http_protocol":
			l.httpVersion(&check, n.Args()[0])
		case "fast_recovery":
			if on, ok := l.Boolean(n); ok {
				check.FastRecovery = on
			}
		case "url":
			urls++
			u, ok := l.readURL(c, n)
			if bad = bad || !ok; ok {
				check.URLs = append(check.URLs, u)
			}
		default:
			l.readTLS(check.TLS, n)
		}
	}
	c.Check = check
	if urls == 0 && !bad {
		l.Fail(c.block.Head(), "add a block url { path / }", "%s has no url block, which makes keepalived crash", check.Keyword())
		return false
	}
	return !bad
}

// httpVersion reads http_protocol.
func (l *loader) httpVersion(check *HTTPCheck, w syntax.Word) {
	names := []string{"1.0", "1.0C", "1.1", "2"}
	i := slices.Index(names, strings.ToUpper(w.Text))
	switch {
	case i < 0:
		l.Warn(w, "use 1.0, 1.0C, 1.1 or 2", "unknown http_protocol %s: it is ignored", quote(w.Text))
	case names[i] == "2" && check.TLS == nil:
		l.Warn(w, "use SSL_GET", "http_protocol 2 needs TLS, so it is ignored in HTTP_GET")
	default:
		check.Version = HTTPVersion(i)
	}
}

// readTLS reads the keywords that only SSL_GET has.
func (l *loader) readTLS(tls *TLS, n *syntax.Node) {
	switch n.Keyword() {
	case "enable_sni":
		tls.SNI = true
	case "sni_name":
		tls.SNI, tls.ServerName = true, n.Args()[0].Text
	case "tls_compliant":
		tls.Compliant = true
	case "verify_host":
		tls.Verify = true
		if args := n.Args(); len(args) > 0 {
			tls.VerifyName = args[0].Text
		}
	}
}

// readURL reads a url block. It returns false if the page cannot be checked.
func (l *loader) readURL(c *checkerDraft, block *syntax.Node) (URL, bool) {
	u := URL{Host: reading.First(c.host, nil, ""), Pos: block.Head().Pos}
	var re Regex
	var options []syntax.Word
	var regex *syntax.Node
	ok := true
	for _, n := range l.Good(block) {
		w := n.Head()
		if len(n.Args()) > 0 {
			w = n.Args()[0]
		}
		switch n.Keyword() {
		case "path":
			u.Path = w.Text
		case "digest":
			l.digest(&u, w)
		case "status_code":
			for _, w := range n.Args() {
				l.statusCode(&u, w)
			}
		case "virtualhost":
			if len(n.Args()) > 0 {
				u.Host = w.Text
			}
		case "tls_compliant":
			u.Compliant = true
		case "regex":
			regex = n
		case "regex_no_match":
			re.NoMatch = true
		case "regex_options":
			options = append(options, n.Args()...)
		case "regex_min_offset":
			re.Min, _ = l.Number(syntax.Warning, n.Keyword(), w, 0, 1<<31-1, "it is ignored")
		case "regex_max_offset":
			re.Max, _ = l.Number(syntax.Warning, n.Keyword(), w, 0, 1<<31-1, "it is ignored")
		}
	}
	if len(u.Status) == 0 {
		u.Status = []StatusRange{{200, 299}}
	}
	if regex != nil {
		if re.Source, ok = l.readRegex(regex, l.regexOptions(options)); !ok {
			return u, false
		}
		if re.Max != 0 && re.Max < re.Min {
			l.Advise(regex.Args()[0], "make regex_min_offset smaller than regex_max_offset",
				"regex_min_offset %d is more than regex_max_offset %d: the regex can never match", re.Min, re.Max)
		}
		u.Regex = &re
	} else if re.NoMatch || len(options) > 0 {
		l.Advise(block.Head(), `add the line regex "PATTERN"`,
			"this url block has regex options but no regex, so the options are ignored")
	}
	switch {
	case u.Path == "" && !l.AnyBad(block, "path"):
		l.Fail(block.Head(), `add a path, for example "path /"`, "this url block has no path: keepalived drops the block")
		return u, false
	case !strings.HasPrefix(u.Path, "/"):
		l.Advise(block.Head(), "use path /"+u.Path,
			"path %s does not begin with /: solovip adds the slash, but keepalived would send the path unchanged, "+
				"and servers reject such requests", quote(u.Path))
		u.Path = "/" + u.Path
	}
	return u, ok
}

// digest reads an MD5 sum.
func (l *loader) digest(u *URL, w syntax.Word) {
	d := strings.ToLower(w.Text)
	switch {
	case len(d) != 32 || strings.Trim(d, "0123456789abcdef") != "":
		l.Warn(w, "use the 32 hexadecimal digits that `solovip genhash` prints",
			"digest %s is not an MD5 sum: it is ignored, and any page content passes", quote(w.Text))
	case u.Digest != "" && u.Digest != d:
		l.Warn(w, "remove one of the two", "digest is given twice: the first one is used")
	default:
		u.Digest = d
	}
}

// statusCode reads a status code or a range of status codes.
func (l *loader) statusCode(u *URL, w syntax.Word) {
	low, high, ranged := strings.Cut(w.Text, "-")
	if !ranged {
		high = low
	}
	number := func(s string) int {
		n := 0
		for _, d := range s {
			if d < '0' || d > '9' || len(s) != 3 {
				return -1
			}
			n = n*10 + int(d-'0')
		}
		return n
	}
	r := StatusRange{number(low), number(high)}
	if r.First < 100 || r.Last > 599 || r.First > r.Last {
		l.Warn(w, "use codes from 100 to 599 or ranges of codes, separated by spaces, as in 200 204 301-302",
			"%s is not a valid status_code: it is ignored", quote(w.Text))
		return
	}
	u.Status = append(u.Status, r)
}

// regexOptions returns the flags to put before a regular expression for regex_options. Most options of PCRE2
// concern its internals and have no meaning here.
func (l *loader) regexOptions(words []syntax.Word) string {
	flags := map[string]string{"caseless": "i", "dotall": "s", "multiline": "m", "ungreedy": "U", "extended": "x", "no_auto_capture": "n", "dollar_endonly": "D"}
	silent := strings.Fields("auto_callout dupnames match_unset_backref never_ucp never_utf no_auto_possess " +
		"no_dotstar_anchor no_start_optimize utf never_backslash_c use_offset_limit")
	without := strings.Fields("allow_empty_class alt_bsux firstline ucp alt_circumflex alt_verbnames")
	var out strings.Builder
	for _, w := range words {
		for o := range strings.FieldsSeq(w.Text) {
			switch {
			case flags[o] != "":
				out.WriteString(flags[o])
			case slices.Contains(silent, o):
			case slices.Contains(without, o):
				l.Advise(w, "remove the option, and rewrite the regex so that it does not need it",
					"regex_options %s is not supported: it is ignored", o)
			default:
				known := slices.Concat(silent, without, slices.Sorted(maps.Keys(flags)))
				l.Advise(w, reading.DidYouMean(o, known), "unknown value %s in regex_options: it is ignored", quote(o))
			}
		}
	}
	if out.Len() == 0 {
		return ""
	}
	return "(?" + out.String() + ")"
}
