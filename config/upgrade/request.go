package upgrade

import (
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/solovip/solovip/config/syntax"
)

// request is what a command of curl, wget or nc asks.
type request struct {
	client   client
	operands []string
	options  map[meaning]bool
	host     string        // of the Host header; empty: that of the URL
	timeout  time.Duration // 0: the command sets none
}

// client is a program that makes a request.
type client string

const (
	curl   client = "curl"
	wget   client = "wget"
	netcat client = "nc"
	ncat   client = "ncat"
)

// meaning is what an option of a client does.
type meaning int

const (
	unknownOption meaning = iota
	sameResult            // the exit status is the same without it
	failsByStatus
	trustsAnyCertificate
	onlyConnects
	// The options from here on have a value.
	sameResultWithValue
	setsOutput
	setsTimeout
	setsHeader
)

// meaningOf knows the options that a health line can stand for.
func (c client) meaningOf(option string) meaning {
	var options map[meaning]string
	switch c {
	case curl:
		options = map[meaning]string{
			sameResult:    "-s --silent -S --show-error -g --globoff -I --head",
			failsByStatus: "-f --fail", trustsAnyCertificate: "-k --insecure", sameResultWithValue: "--noproxy --connect-timeout",
			setsOutput: "-o --output", setsTimeout: "-m --max-time", setsHeader: "-H --header",
		}
	case wget:
		options = map[meaning]string{
			sameResult:           "-q --quiet --no-verbose --no-proxy --spider",
			trustsAnyCertificate: "--no-check-certificate", sameResultWithValue: "-t --tries",
			setsOutput: "-O --output-document", setsTimeout: "-T --timeout", setsHeader: "--header",
		}
	case netcat, ncat:
		options = map[meaning]string{sameResult: "-v -n -4", onlyConnects: "-z", setsTimeout: "-w"}
	}
	for m, names := range options {
		if slices.Contains(strings.Fields(names), option) {
			return m
		}
	}
	return unknownOption
}

//nolint:gochecknoglobals // patterns
var (
	hostHeader = syntax.Pattern(`^(?i:host): *((?:[\w-]{1,40}\.){0,5}[\w-]{1,40})$`)
	// publicURL has no user and no query, and a path of a few words. Anything else may be a secret, and others may read the file.
	publicURL = syntax.Pattern(`^(?:https?|tcp)://[\w.:\[\]]+(?:/[A-Za-z]?[a-z_.-]{0,24}\d?){0,6}$`)
)

// parseRequest reads a command. It reports false unless it understands each option.
func parseRequest(args []string) (request, bool) {
	r := request{client: client(filepath.Base(args[0])), options: map[meaning]bool{}}
	for rest := slices.Clone(args[1:]); len(rest) > 0; {
		word := rest[0]
		rest = rest[1:]
		if len(word) < 2 || word[0] != '-' {
			r.operands = append(r.operands, word)
			continue
		}
		option, value := word[:2], word[2:]
		if option == "--" {
			option, value, _ = strings.Cut(word, "=")
		}
		m := r.client.meaningOf(option)
		takesValue := m >= sameResultWithValue
		switch {
		case takesValue && value == "" && len(rest) > 0:
			value = rest[0]
			rest = rest[1:]
		case !takesValue && value != "": // more options in one word, as in -fsS
			rest = slices.Insert(rest, 0, "-"+value)
		}
		understood := r.set(m, value)
		if !understood {
			return r, false
		}
	}
	return r, true
}

// set notes an option. It reports false if a health line cannot do the same.
func (r *request) set(m meaning, value string) bool {
	r.options[m] = true
	switch m {
	case unknownOption:
		return false
	case setsOutput:
		return value == "/dev/null" || value == "-"
	case setsTimeout:
		timeout, err := time.ParseDuration(value + "s")
		r.timeout = timeout
		return err == nil
	case setsHeader:
		found := hostHeader().FindStringSubmatch(value)
		if found == nil {
			return false
		}
		r.host = found[1]
	case sameResult, failsByStatus, trustsAnyCertificate, onlyConnects, sameResultWithValue:
	}
	return true
}

// url returns what the request asks; empty: not exactly one URL or port.
func (r *request) url() string {
	if r.options[onlyConnects] && len(r.operands) == 2 {
		return "tcp://" + net.JoinHostPort(r.operands[0], r.operands[1])
	}
	ofHTTP := r.client == curl || r.client == wget
	if !ofHTTP || len(r.operands) != 1 {
		return ""
	}
	if strings.HasPrefix(r.operands[0], "https://") {
		return r.operands[0]
	}
	return "http://" + strings.TrimPrefix(r.operands[0], "http://")
}

// healthLine returns the line that makes the same request; empty: none does.
func (r *request) healthLine() string {
	target := r.url()
	public := publicURL().MatchString(target) && syntax.Hidden(target) == target
	verifies := strings.HasPrefix(target, "https:") && !r.options[trustsAnyCertificate]
	if !public || verifies || !isLoopback(target) {
		return ""
	}
	text := "health " + target
	if r.host != "" {
		text += " virtualhost " + r.host
	}
	if r.client == curl && !r.options[failsByStatus] {
		text += " status_code 200-599"
	}
	return text
}

// isLoopback reports whether a URL names a port on loopback. A node's other addresses do not count, because all nodes get the same file.
func isLoopback(target string) bool {
	u, err := url.Parse(target)
	if err != nil {
		return false
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	validPort := err == nil && port > 0
	defaultPort := u.Port() == "" && u.Scheme != "tcp"
	addr, _ := netip.ParseAddr(u.Hostname()) // a name gives an address that is not loopback
	local := addr.IsLoopback() || u.Hostname() == "localhost"
	return local && (validPort || defaultPort)
}
