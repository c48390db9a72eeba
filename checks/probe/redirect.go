package probe

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"github.com/solovip/solovip/health/healthcheck"
)

// redirectOf describes a redirect that passes only by default, with the line that would check its target; empty: the page is none.
func redirectOf(page Page, e healthcheck.Endpoint) string {
	byDefault := e.FirstStatus == healthcheck.DefaultFirstStatus && e.LastStatus == healthcheck.DefaultLastStatus
	if page.Status/100 != 3 || !byDefault {
		return ""
	}
	const format = "only a redirect (status %d), which does not test the site. Use: health %s; if the line has try_vip, keep that " +
		"at the end. Or accept the redirect with status_code %[1]d"
	return fmt.Sprintf(format, page.Status, lineFor(page.Header.Get("Location"), e))
}

// lineFor returns the URL and the options that ask this host for a location. The server's text is used only where it is plain.
func lineFor(location string, e healthcheck.Endpoint) string {
	const unknown = "followed by the URL of a page that the server serves without a redirect"
	asked, err := url.Parse(e.Shown)
	if err != nil {
		return unknown
	}
	target, err := asked.Parse(location)
	if err != nil || location == "" {
		return unknown
	}
	isWeb := target.Scheme == "http" || target.Scheme == "https"
	if !isWeb || !isPlain(target.Host) || !isPlain(target.Path) {
		return unknown
	}
	line := target.Scheme + "://" + strings.TrimSuffix(net.JoinHostPort(asked.Hostname(), target.Port()), ":") + target.Path
	_, notAnAddress := netip.ParseAddr(target.Hostname())
	switch {
	case notAnAddress != nil && target.Hostname() != asked.Hostname():
		return line + " virtualhost " + target.Hostname()
	case e.HasVirtualHost():
		return line + " virtualhost " + e.Host
	}
	return line
}

// isPlain reports whether a part of a URL needs no quotes, and is too short for a token in each of its words.
func isPlain(part string) bool {
	const (
		letters     = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
		longest     = 80
		longestWord = 20
	)
	for word := range strings.FieldsFuncSeq(part, func(r rune) bool { return strings.ContainsRune("/.:[]", r) }) {
		if len(word) > longestWord || strings.Trim(word, letters) != "" {
			return false
		}
	}
	return len(part) <= longest
}
