package config

import (
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/health/healthcheck"
)

// This file warns of health lines that do not do what their author expects.

const mysqlPort = 3306

// gluedComment matches an unquoted word with a comment sign in it. Its groups are the word from that sign on, and the words up to
// an ordinary comment or a brace. Package syntax warns of a sign after a backslash.
//
//nolint:gochecknoglobals // a pattern
var gluedComment = syntax.Pattern(`^(?:\$\{[^}]*\}|[^\s"{}\\#!])+([#!]\S*)((?:\s+[^\s#!{}\\]\S*)*)`)

// warnOfCutURL warns if a comment begins inside the URL: on the health line, or in the definition that the URL begins with.
func warnOfCutURL(r *reading.Reader, url syntax.Word, options []syntax.Word) {
	for _, at := range []Pos{url.Pos, url.Via} {
		found := gluedComment().FindStringSubmatch(sourceFrom(r.Report, at))
		if found == nil {
			continue
		}
		lostEnd := found[1]
		lostOptions := strings.Fields(found[2])
		words := append([]string{"health", quote(escapeLogin(url.Text + lostEnd))}, lostOptions...)
		for _, option := range options {
			words = append(words, option.Text)
		}
		lost := "the rest of the URL is ignored"
		if len(lostOptions) > 0 {
			lost = "the rest of the URL and the options after it are ignored"
		}
		remedy := "if you meant a comment, put a space before the comment; if that text is part of the URL, put the URL in double " +
			"quotes: " + strings.Join(words, " ")
		r.Advise(url, remedy, "a comment begins at the %c in this URL: %s", lostEnd[0], lost)
		return
	}
}

// sourceFrom returns a line as it is written, from a position on; empty: there is no such line.
func sourceFrom(report *Report, at Pos) string {
	lines := report.Lines(at.File)
	exists := 1 <= at.Line && at.Line <= len(lines)
	if !exists {
		return ""
	}
	line := []rune(lines[at.Line-1])
	return string(line[min(at.Col-1, len(line)):])
}

// escapeLogin encodes each # in the user and password of a URL. There it would begin the fragment, even within quotes.
func escapeLogin(url string) string {
	end := max(strings.LastIndexByte(url, '@'), 0)
	return strings.ReplaceAll(url[:end], "#", "%23") + url[end:]
}

// warnOfLockout warns of connections without a login to MariaDB or MySQL. They count those from any address but loopback.
func (line *healthLine) warnOfLockout(r *reading.Reader) {
	onlyConnects := line.endpoint.Protocol == healthcheck.TCP
	locksOut := onlyConnects && line.tryVIP != nil && line.endpoint.Address.Port() == mysqlPort
	if !locksOut {
		return
	}
	const harm = "MariaDB and MySQL block a host after max_connect_errors connections without a login, " +
		"and then also refuse replication connections from that host"
	remedy := "remove try_vip: health " + line.endpoint.Shown
	r.Advise(*line.tryVIP, remedy, "try_vip connects to port %d without logging in: %s", mysqlPort, harm)
}
