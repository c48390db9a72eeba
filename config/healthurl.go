package config

import (
	"cmp"
	"encoding/base64"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/health/healthcheck"
)

// urlMistake is what is wrong with the URL of a health check. It never quotes the URL, which may have a password.
type urlMistake struct{ text, remedy string }

const (
	urlExamples = "use a URL such as http://127.0.0.1/health, https://127.0.0.1/, tcp://127.0.0.1:25 or dns://127.0.0.1/example.com"
	maxURL      = 1000
	maxShownURL = 120 // reports carry it
)

//nolint:gochecknoglobals // tables
var (
	// urlStart tells a URL from a command. It also matches one that has lost a slash.
	urlStart     = syntax.Pattern(`^[A-Za-z][A-Za-z0-9+.-]*:/`)
	domainName   = syntax.Pattern(`^(\.|([\w-]{1,63}\.)*[\w-]{1,63}\.?)$`)
	defaultPorts = map[healthcheck.Protocol]string{
		healthcheck.HTTP: "80", healthcheck.HTTPS: "443", healthcheck.DNS: "53", healthcheck.TCP: "",
	}
	recordTypes = []string{"A", "AAAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT"}
)

func isDomainName(name string) bool { return len(name) <= 253 && domainName().MatchString(name) }

// parseHealthURL returns the endpoint that a URL names.
func parseHealthURL(text string) (e healthcheck.Endpoint, wrong *urlMistake) {
	if len(text) > maxURL {
		return e, &urlMistake{"is too long", "shorten it to at most " + strconv.Itoa(maxURL) + " bytes"}
	}
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) { // it would end the line of the request
		return e, &urlMistake{
			"contains a space or a special character",
			"put options outside the quotes, and encode a space in the path as %20",
		}
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return e, &urlMistake{"is not valid", urlExamples + "; encode # as %23, ! as %21, and a / in the user name or password as %2F"}
	}
	e.Protocol = healthcheck.Protocol(u.Scheme)
	e.Address, wrong = healthAddress(u)
	if wrong != nil {
		return e, wrong
	}
	// A path may hold a token, too. The name that a DNS server is asked for is no secret.
	e.Shown = u.Scheme + "://" + u.Host + u.EscapedPath()
	if e.Protocol != healthcheck.DNS {
		e.Shown = syntax.Hidden(e.Shown)
	}
	e.Shown = e.Shown[:min(len(e.Shown), maxShownURL)]
	switch e.Protocol {
	case healthcheck.HTTP, healthcheck.HTTPS:
		return withRequest(e, u), nil
	case healthcheck.DNS:
		return withQuestion(e, u)
	case healthcheck.TCP, healthcheck.Exec:
	}
	if u.User != nil || u.RequestURI() != "/" {
		return e, &urlMistake{
			"may contain only an address and a port, because a tcp check only connects",
			"remove everything else from the URL, or use http:// instead",
		}
	}
	return e, nil
}

// healthAddress returns where a check connects. It resolves no names: a failure of DNS must not move a VIP.
func healthAddress(u *url.URL) (netip.AddrPort, *urlMistake) {
	defaultPort, known := defaultPorts[healthcheck.Protocol(u.Scheme)]
	if !known {
		return netip.AddrPort{}, &urlMistake{"has an unknown protocol", urlExamples}
	}
	host := u.Hostname()
	if strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	addr, err := netip.ParseAddr(host)
	ofAHost := err == nil && !addr.IsUnspecified() && !addr.IsMulticast()
	if !ofAHost {
		const remedy = "use 127.0.0.1, [::1] or another IP address of this node; to request a site by name, " +
			"add virtualhost NAME after the URL"
		return netip.AddrPort{}, &urlMistake{"must contain the IP address of a host", remedy}
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), defaultPort), 10, 16)
	if err != nil || port == 0 {
		return netip.AddrPort{}, &urlMistake{"has no valid port", "add a port from 1 to 65535 after the address, as in 127.0.0.1:8080"}
	}
	return netip.AddrPortFrom(addr.Unmap(), uint16(port)), nil
}

// withRequest adds what HTTP needs. A redirect passes, as in HAProxy and Kubernetes: many servers answer each plain request with one.
func withRequest(e healthcheck.Endpoint, u *url.URL) healthcheck.Endpoint {
	e.Request = u.RequestURI()
	e.FirstStatus = healthcheck.DefaultFirstStatus
	e.LastStatus = healthcheck.DefaultLastStatus
	if strings.EqualFold(u.Hostname(), "localhost") {
		e.Host = u.Host
	}
	if u.User != nil {
		password, _ := u.User.Password()
		e.Authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password))
	}
	return e
}

// withQuestion adds what DNS needs. The form is that of RFC 4501: dns://ADDRESS/NAME?type=TYPE.
func withQuestion(e healthcheck.Endpoint, u *url.URL) (healthcheck.Endpoint, *urlMistake) {
	e.Name = strings.TrimPrefix(u.Path, "/")
	if u.User != nil || !isDomainName(e.Name) {
		return e, &urlMistake{"has no DNS name to query", "add a name that the server can resolve, as in dns://127.0.0.1/example.com"}
	}
	recordType, isType := strings.CutPrefix(strings.ToUpper(cmp.Or(u.RawQuery, "type=A")), "TYPE=")
	if !isType || !slices.Contains(recordTypes, recordType) {
		return e, &urlMistake{"has an unknown DNS record type", "use ?type= followed by one of " + strings.Join(recordTypes, ", ")}
	}
	e.RecordType = recordType
	return e, nil
}
