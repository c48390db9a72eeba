package virtual

import (
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// dnsTypes are the record types that DNS_CHECK can query.
var dnsTypes = []string{"A", "NS", "CNAME", "SOA", "MX", "TXT", "AAAA", "RRSIG", "DNSKEY"} //nolint:gochecknoglobals // a table

// checkerDraft is a checker that is being read.
type checkerDraft struct {
	Checker
	inherited // host is the checker's virtualhost
	block     *syntax.Node
	connectIP netip.Addr
	port      uint16
}

// readChecker reads a block of a real server, which may be a checker. If keepalived would drop the checker,
// that is an error, and a [BrokenCheck] takes its place: otherwise nothing would ever mark the server as down.
func (l *loader) readChecker(v *serverDraft, r *RealServer, outer inherited, block *syntax.Node) []Checker {
	if !isChecker(block) {
		return nil
	}
	c := &checkerDraft{block: block, inherited: inherited{checker: true}}
	c.Pos, c.LogAllFailures = block.Head().Pos, l.cfg.Global.LogAllFailures
	var own []*syntax.Node // keywords that only this type of checker has
	for _, n := range l.Good(block) {
		if n.Keyword() == "weight" || !l.readConnection(c, n) && !l.readInherited(&c.inherited, n) {
			own = append(own, n)
		}
	}
	aims := c.timeout != nil || c.connectIP.IsValid() || c.port != 0 || c.Bind != netip.AddrPort{} || c.Iface != "" || c.FWMark != 0
	c.inherited = c.over(outer)
	l.finishChecker(c)
	ok := true
	switch block.Keyword() {
	case "TCP_CHECK":
		c.Check = TCPCheck{}
	case "PING_CHECK":
		c.Check = PingCheck{}
	case "HTTP_GET", "SSL_GET":
		ok = l.readHTTP(c, own)
	case "SMTP_CHECK":
		l.readSMTP(c, own)
	case "DNS_CHECK":
		l.readDNS(c, own)
	case "MISC_CHECK":
		ok = l.readMisc(c, own)
	case "UDP_CHECK":
		ok = l.readUDP(c, own)
	case "FILE_CHECK":
		ok = l.readFile(c, own)
	case "BFD_CHECK":
		ok = l.readBFD(c, own)
	}
	l.finishTarget(c, v, r)
	if !ok {
		return l.brokenChecker(block)
	}
	hosts := l.readHosts(c, v, r, own)
	if len(hosts) > 0 && !aims {
		return hosts // as keepalived does
	}
	return append([]Checker{c.Checker}, hosts...)
}

// isChecker reports whether a statement has the keyword of a checker.
func isChecker(n *syntax.Node) bool {
	return strings.HasSuffix(n.Keyword(), "_CHECK") || strings.HasSuffix(n.Keyword(), "_GET")
}

// readHosts reads the host blocks of SMTP_CHECK, an old way to check several hosts. Each becomes a checker with its own
// target and otherwise the same settings. The block itself is a checker, too, if it says where or how to connect.
func (l *loader) readHosts(c *checkerDraft, v *serverDraft, r *RealServer, own []*syntax.Node) []Checker {
	var hosts []Checker
	for _, n := range own {
		if n.Keyword() != "host" {
			continue
		}
		h := &checkerDraft{Checker: c.Checker, block: n}
		h.Bind, h.Iface, h.FWMark = netip.AddrPort{}, "", 0
		for _, inner := range l.Good(n) {
			if !l.readConnection(h, inner) {
				l.readInherited(&h.inherited, inner)
			}
		}
		h.Timeout = reading.First(h.timeout, nil, h.Timeout)
		l.finishTarget(h, v, r)
		hosts = append(hosts, h.Checker)
	}
	return hosts
}

// readConnection reads the keywords about the connection of a checker. It returns false for any other keyword.
func (l *loader) readConnection(c *checkerDraft, n *syntax.Node) bool {
	address := func(to *netip.Addr) {
		w := n.Args()[0]
		a, err := reading.HostAddress(w.Text)
		if err != nil {
			l.Warn(w, "use an IP address without a prefix length, for example 10.0.0.1",
				"%s %s is not an address: it is ignored", n.Keyword(), quote(w.Text))
			return
		}
		*to = a
	}
	port := func(to *uint16) {
		if v, ok := l.Number(syntax.Warning, n.Keyword(), n.Args()[0], 1, 65535, "it is ignored"); ok {
			*to = uint16(v)
		}
	}
	switch n.Keyword() {
	case "connect_ip":
		address(&c.connectIP)
	case "connect_port":
		port(&c.port)
	case "bindto":
		a, p := c.Bind.Addr(), c.Bind.Port()
		address(&a)
		c.Bind = netip.AddrPortFrom(a, p)
	case "bind_port":
		p := c.Bind.Port()
		port(&p)
		c.Bind = netip.AddrPortFrom(c.Bind.Addr(), p)
	case "bind_if":
		c.Iface = l.InterfaceName(n.Args()[0].Text)
	case "fwmark":
		if v, ok := l.Number(syntax.Warning, "fwmark", n.Args()[0], 0, maxMark, "it is ignored"); ok {
			c.FWMark = uint32(v)
		}
	case "log_all_failures":
		if on, ok := l.Boolean(n); ok {
			c.LogAllFailures = on
		}
	default:
		return false
	}
	return true
}

// finishChecker fills in keepalived's defaults.
func (*loader) finishChecker(c *checkerDraft) {
	retry, pause := 1, time.Second
	c.Interval = reading.First(c.interval, nil, 60*time.Second)
	switch c.block.Keyword() {
	case "HTTP_GET", "SSL_GET":
		pause = 3 * time.Second
	case "DNS_CHECK":
		retry, pause = 3, c.Interval
	case "MISC_CHECK":
		retry = 0
	}
	c.Timeout = reading.First(c.timeout, nil, 5*time.Second)
	c.Retry = reading.First(c.retry, nil, retry)
	c.DelayBeforeRetry = reading.First(c.beforeRetry, nil, pause)
	c.Warmup = reading.First(c.warmup, nil, c.Interval)
	c.Alpha = reading.First(c.alpha, nil, false)
}

// finishTarget sets the destination of the check.
func (l *loader) finishTarget(c *checkerDraft, v *serverDraft, r *RealServer) {
	switch c.Check.(type) {
	case MiscCheck, FileCheck, BFDCheck, BrokenCheck, nil:
		return
	case TCPCheck, HTTPCheck, SMTPCheck, DNSCheck, UDPCheck, PingCheck:
	}
	addr, port := r.Addr.Addr(), r.Addr.Port()
	if c.connectIP.IsValid() {
		addr = c.connectIP
	}
	if port == 0 {
		port = v.Services[0].Addr.Port()
	}
	if c.port != 0 {
		port = c.port
	}
	c.Target = netip.AddrPortFrom(addr, port)
	if _, ping := c.Check.(PingCheck); port == 0 && !ping {
		l.Advise(c.block.Head(), "set connect_port", "%s has no port to connect to, so the check always fails", c.Check.Keyword())
	}
	if b := c.Bind.Addr(); b.IsValid() && b.Is6() != addr.Is6() {
		l.Warn(c.block.Head(), "use an address of the same family",
			"bindto %s is not of the same address family as %s, so bindto is ignored", b, addr)
		c.Bind = netip.AddrPortFrom(netip.Addr{}, c.Bind.Port())
	}
}

// readSMTP reads the keywords of SMTP_CHECK, except the host blocks.
func (*loader) readSMTP(c *checkerDraft, own []*syntax.Node) {
	check := SMTPCheck{Helo: "smtpchecker.keepalived.org"}
	for _, n := range own {
		if n.Keyword() == "helo_name" {
			check.Helo = n.Args()[0].Text
		}
	}
	c.Check = check
}

// readDNS reads the keywords of DNS_CHECK.
func (l *loader) readDNS(c *checkerDraft, own []*syntax.Node) {
	check := DNSCheck{Type: "SOA", Name: "."}
	for _, n := range own {
		w := n.Args()[0]
		switch n.Keyword() {
		case "type":
			t := strings.ToUpper(w.Text)
			if !slices.Contains(dnsTypes, t) {
				l.Warn(w, "use one of "+strings.Join(dnsTypes, ", "), "unknown DNS record type %s: %s is used", quote(w.Text), check.Type)
				continue
			}
			check.Type = t
		case "name":
			if !isDomain(w.Text) {
				l.Warn(w, "use a name of at most 253 characters, with 1 to 63 characters between the dots",
					"%s is not a domain name: the check queries \"%s\" instead", quote(w.Text), check.Name)
				continue
			}
			check.Name = w.Text
		}
	}
	c.Check = check
}

// isDomain reports whether a name is a valid domain name (RFC 1035, section 2.3.4).
func isDomain(name string) bool {
	name = strings.TrimSuffix(name, ".")
	for label := range strings.SplitSeq(name, ".") {
		if name != "" && (label == "" || len(label) > 63) {
			return false
		}
	}
	return len(name) <= 253
}

// readMisc reads the keywords of MISC_CHECK.
func (l *loader) readMisc(c *checkerDraft, own []*syntax.Node) bool {
	check := MiscCheck{Timeout: c.Interval}
	bad := false
	var command *syntax.Node
	for _, n := range own {
		switch n.Keyword() {
		case "misc_path":
			command = n
			check.Command, bad = l.miscCommand(n)
		case "misc_timeout":
			if d, ok := l.Seconds(syntax.Warning, n.Keyword(), n.Args()[0], 0, maxTimeout, "it is ignored"); ok && d > 0 {
				check.Timeout = d
			}
		case "misc_dynamic":
			check.Dynamic = true
		case "user":
			var ok bool
			check.User, ok = l.User(n.Args(), "the real server is not checked until this user exists on this host")
			if !ok {
				check.User = n.Args()[0].Text
			}
		}
	}
	c.Check = check
	if len(check.Command.Args) == 0 && !bad && !l.AnyBad(c.block, "misc_path") {
		l.Fail(c.block.Head(), `add this line to the block: misc_path "/path/to/program arguments"`,
			"MISC_CHECK has no misc_path: keepalived drops the checker")
	}
	if len(check.Command.Args) == 0 || bad {
		return false
	}
	l.Runnable(command, check.Command, check.User, "the real server is not checked until the program can be run")
	if !l.MayRun(command, check.Command, check.User, "the real server is not checked") {
		c.Check = BrokenCheck{Name: check.Keyword(), Why: command.Pos().String() + seeCheck, Ignored: true}
	}
	return true
}

// miscCommand reads misc_path. bad means that a mistake in it was already reported.
func (l *loader) miscCommand(n *syntax.Node) (c reading.Command, bad bool) {
	c, more, ok := l.Command(syntax.Error, n)
	if !ok {
		return c, true
	}
	if len(more) > 0 {
		l.Advise(more[0], c.QuoteAll(n.Keyword()), "this word is not part of the command: %s is run without it, as in keepalived", c)
	}
	return c, false
}

// readFile reads the keywords of FILE_CHECK.
func (l *loader) readFile(c *checkerDraft, own []*syntax.Node) bool {
	var check FileCheck
	found, told := false, l.AnyBad(c.block, "track_file")
	for _, n := range own {
		if n.Keyword() != "track_file" {
			continue
		}
		w := n.Args()[0]
		names := make([]string, 0, len(l.given.TrackFiles))
		for _, f := range l.given.TrackFiles {
			if names = append(names, f.Name); f.Name == w.Text {
				check.File, check.Weight, check.Reverse, found = f, f.Weight, f.Reverse, true
			}
		}
		if !found {
			told = true
			l.Fail(w, reading.DidYouMean(w.Text, names), "there is no track_file %s: keepalived drops the checker", quote(w.Text))
		}
	}
	for _, n := range own {
		if n.Keyword() == "weight" {
			l.Weight(n, math.MaxInt32, &check.Weight, &check.Reverse)
		}
	}
	c.Check = check
	if !found && !told {
		l.Fail(c.block.Head(), "set track_file to the name of a track_file block",
			"FILE_CHECK has no track_file: keepalived drops the checker")
	}
	return found
}

// readBFD reads the keywords of BFD_CHECK.
func (l *loader) readBFD(c *checkerDraft, own []*syntax.Node) bool {
	var check BFDCheck
	var word syntax.Word
	for _, n := range own {
		if n.Keyword() == "name" {
			word = n.Args()[0]
			check.Name = word.Text
		}
	}
	c.Check = check
	if check.Name == "" {
		if !l.AnyBad(c.block, "name") {
			l.Fail(c.block.Head(), `add the line "name NAME" with the name of a bfd_instance`,
				"BFD_CHECK has no name: keepalived drops the checker")
		}
		return false
	}
	var names []string
	for _, b := range l.given.BFD {
		names = append(names, b.Name)
		if b.Name == check.Name {
			if b.NoChecker {
				l.Fail(word, `add the line "checker" to the bfd_instance, or remove its line "vrrp"`,
					"bfd_instance %s is for VRRP only: keepalived drops the checker", quote(b.Name))
			}
			return !b.NoChecker
		}
	}
	l.Fail(word, reading.DidYouMean(check.Name, names), "there is no bfd_instance %s: keepalived drops the checker", quote(check.Name))
	return false
}

// readUDP reads the keywords of UDP_CHECK.
func (l *loader) readUDP(c *checkerDraft, own []*syntax.Node) bool {
	var check UDPCheck
	for _, n := range own {
		switch n.Keyword() {
		case "payload":
			check.Payload, _ = l.hex(n, false)
		case "require_reply":
			check.RequireReply = true
			check.Reply, check.Mask = l.hex(n, true)
		case "min_reply_length", "max_reply_length":
			to := &check.MinReply
			if n.Keyword() == "max_reply_length" {
				to = &check.MaxReply
			}
			if v, ok := l.Number(syntax.Warning, n.Keyword(), n.Args()[0], 0, 65535, "it is ignored"); ok {
				*to = v
			}
		}
	}
	// keepalived checks the length only if it compares the content of the reply.
	if check.MaxReply == 0 && len(check.Reply) > 0 {
		check.MaxReply = 255
	} else if check.MaxReply == 0 {
		check.MaxReply = 65535
	}
	if check.MinReply > check.MaxReply {
		l.Warn(c.block.Head(), "make min_reply_length smaller than max_reply_length", "min_reply_length %d is more than max_reply_length %d: the check always fails", check.MinReply, check.MaxReply)
	}
	c.Check = check
	return true
}

// hex reads the values of a keyword as hexadecimal bytes. A single digit at the end of a word is a byte of its own. If
// wild is true, the letter x matches any digit; the mask has zero bits there and one bits elsewhere. Like keepalived, it
// ignores all values if one is wrong.
func (l *loader) hex(n *syntax.Node, wild bool) (value, mask []byte) {
	const digits = "0123456789abcdef"
	for _, arg := range n.Args() {
		for word := range strings.FieldsSeq(arg.Text) {
			for len(word) > 0 {
				pair := word[:min(2, len(word))]
				word = word[len(pair):]
				var v byte
				m := byte(0xff)
				for _, d := range []byte(strings.ToLower(pair)) {
					v, m = v<<4, m<<4|0xf
					i := strings.IndexByte(digits, d)
					switch {
					case i >= 0:
						v |= byte(i)
					case d == 'x' && wild:
						m &^= 0xf
					default:
						l.Warn(arg, "use two hexadecimal digits for each byte",
							"%s %s is not hexadecimal: it is ignored, as in keepalived", n.Keyword(), quote(arg.Text))
						return nil, nil
					}
				}
				value, mask = append(value, v), append(mask, m)
			}
		}
	}
	return value, mask
}
