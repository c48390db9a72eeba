package config

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/health/healthcheck"
	"github.com/solovip/solovip/internal/text/nearest"
)

// healthLine is a line health URL [virtualhost NAME] [status_code CODES] [try_vip [VIP...]].
type healthLine struct {
	url      syntax.Word
	endpoint healthcheck.Endpoint // zero: the URL has a mistake
	tryVIP   *syntax.Word         // nil: no backup tries the VIP
	vips     []syntax.Word        // those to try; none: the first one of each claim
}

var healthOptions = []string{"try_vip", "virtualhost", "status_code"} //nolint:gochecknoglobals // a table

// isHealthURL reports whether a statement is such a line.
func isHealthURL(n *syntax.Node) bool {
	return n.Keyword() == "health" && len(n.Args()) > 0 && urlStart().MatchString(n.Args()[0].Text)
}

// healthOptionWords returns the words after the health URLs of guards that are options, or misspellings of one. A finding may show those.
// Any other word may be a part of a password that has a blank in it.
func healthOptionWords(blocks []*syntax.Node) (words []syntax.Word) {
	for _, block := range blocks {
		for _, n := range block.Children {
			if !isHealthURL(n) {
				continue
			}
			for _, w := range n.Args()[1:] {
				if nearest.Word(w.Text, healthOptions) != "" {
					words = append(words, w)
				}
			}
		}
	}
	return words
}

// readHealthLine reads one such line.
func readHealthLine(r *reading.Reader, n *syntax.Node) *healthLine {
	line := &healthLine{url: n.Args()[0]}
	warnOfCutURL(r, line.url, n.Args()[1:])
	endpoint, wrong := parseHealthURL(line.url.Text)
	if wrong != nil {
		r.Fail(line.url, wrong.remedy, "the health check URL %s", wrong.text)
		return line
	}
	line.endpoint = endpoint
	for rest := n.Args()[1:]; len(rest) > 0; {
		rest = line.readOption(r, rest[0], rest[1:])
	}
	line.warnOfLockout(r)
	return line
}

// readOption reads one option with its values, and returns the words after them.
func (line *healthLine) readOption(r *reading.Reader, option syntax.Word, rest []syntax.Word) []syntax.Word {
	ofHTTP := option.Text == "virtualhost" || option.Text == "status_code"
	switch {
	case option.Text == "try_vip":
		line.tryVIP = &option
		for len(rest) > 0 && addressOf(rest[0]).IsValid() {
			line.vips = append(line.vips, rest[0])
			rest = rest[1:]
		}
		return rest
	case !ofHTTP:
		const options = "the options are try_vip, virtualhost NAME, and status_code with one code or range; " +
			"put other keywords on their own lines"
		remedy := cmp.Or(reading.DidYouMean(option.Text, healthOptions), options)
		r.Fail(option, remedy, "the health line has no option named %s", quote(option.Text))
	case line.endpoint.Request == "":
		r.Fail(option, "remove the option", "%s is only for http and https URLs", option.Text)
	case len(rest) == 0:
		r.Fail(option, "add a value, as in virtualhost www.example.com or status_code 200-299", "%s has no value", option.Text)
	case option.Text == "virtualhost":
		line.readHost(r, rest[0])
		return rest[1:]
	default:
		line.readStatus(r, rest[0])
		return rest[1:]
	}
	return nil
}

// addressOf returns the address in a word, which may have a prefix length as in virtual_ipaddress; invalid: it has none.
func addressOf(w syntax.Word) netip.Addr {
	text, _, _ := strings.Cut(w.Text, "/")
	addr, _ := netip.ParseAddr(text)
	return addr
}

func (line *healthLine) readHost(r *reading.Reader, w syntax.Word) {
	if !isDomainName(w.Text) { // it goes into a header
		r.Fail(w, "use a name such as www.example.com", "virtualhost %s is not the name of a host", quote(w.Text))
		return
	}
	line.endpoint.Host = w.Text
}

func (line *healthLine) readStatus(r *reading.Reader, w syntax.Word) {
	from, to, isRange := strings.Cut(w.Text, "-")
	if !isRange {
		to = from
	}
	first, _ := strconv.Atoi(from) // what is no number is out of range
	last, _ := strconv.Atoi(to)
	inRange := 200 <= first && first <= last && last <= 599
	if !inRange {
		r.Fail(w, "use one code from 200 to 599, or a range such as 200-299", "status_code %s is not valid", quote(w.Text))
		return
	}
	line.endpoint.FirstStatus = first
	line.endpoint.LastStatus = last
}

// readHealthCommand reads the health line of a guard without a service, if that is a command.
func (l *loader) readHealthCommand(n *syntax.Node) *healthLine {
	first := n.Args()[0]
	line := &healthLine{url: first}
	program, _, _ := strings.Cut(strings.TrimSpace(first.Text), " ")
	last := n.Args()[len(n.Args())-1]
	switch {
	case urlWithoutScheme().MatchString(first.Text):
		l.Fail(first, urlExamples, "the health check URL has no protocol")
	case strings.ContainsAny(program, "=:"): // the status names the program, and this may be a password
		l.Fail(first, "give a URL with its protocol, or a program; to set an environment variable, begin the command with /usr/bin/env",
			"the health line does not specify a program to run")
	case slices.Contains(healthOptions, last.Text):
		l.Fail(last, "remove the option, or add a second guard that checks a URL",
			"%s is only for a URL, but this health line runs a command", last.Text)
	default:
		if command := l.guardCommand(n); len(command.Args) > 0 {
			line.endpoint = healthcheck.Command(command.Args)
		}
	}
	return line
}

// urlWithoutScheme matches what is meant as a URL, and would be run as a command.
//
//nolint:gochecknoglobals // a table
var urlWithoutScheme = syntax.Pattern(`^([^/ ]*@)?(localhost|[0-9.]{7,}|\[[0-9a-fA-F:]+\]|https?|tcp|dns)($|[:/])`)
