package virtual

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// schedulers are the schedulers of the kernel.
var schedulers = []string{ //nolint:gochecknoglobals // a table
	"rr", "wrr", "lc", "wlc", "lblc", "lblcr", "sh", "mh", "dh", "fo", "ovf", "sed", "nq", "twos",
}

// tunnels are the types of tunnels, in the order of the kernel's numbers.
var tunnels = []string{"ipip", "gue", "gre"} //nolint:gochecknoglobals // a table

// maxTimeout is the limit for connect_timeout, which keepalived stores as 32 bits of microseconds.
const maxTimeout = 4294 * time.Second

// inherited contains the settings that a real server inherits from its virtual server, and a checker from its
// real server. nil means not given.
type inherited struct {
	method                                 *Forwarding
	weight, retry                          *int
	alpha, inhibit                         *bool
	interval, timeout, beforeRetry, warmup *time.Duration
	slowStart                              *time.Duration
	host                                   *string
	checker                                bool // of a checker, not of a server
	virtual                                bool // of a virtual server
}

// over returns the settings of i, with those of outer where i has none.
func (i inherited) over(outer inherited) inherited {
	return inherited{
		method: cmp.Or(i.method, outer.method), weight: cmp.Or(i.weight, outer.weight), retry: cmp.Or(i.retry, outer.retry),
		alpha: cmp.Or(i.alpha, outer.alpha), inhibit: cmp.Or(i.inhibit, outer.inhibit),
		interval: cmp.Or(i.interval, outer.interval), timeout: cmp.Or(i.timeout, outer.timeout),
		beforeRetry: cmp.Or(i.beforeRetry, outer.beforeRetry), warmup: cmp.Or(i.warmup, outer.warmup),
		slowStart: cmp.Or(i.slowStart, outer.slowStart), host: cmp.Or(i.host, outer.host),
	}
}

// readInherited reads a keyword whose setting is inherited. It returns false for any other keyword.
func (l *loader) readInherited(i *inherited, n *syntax.Node) bool {
	duration := func(to **time.Duration, least, most time.Duration) {
		if d, ok := l.Seconds(syntax.Warning, n.Keyword(), n.Args()[0], least, most, "it is ignored"); ok {
			*to = &d
		}
	}
	boolean := func(to **bool) {
		if on, ok := l.Boolean(n); ok {
			*to = &on
		}
	}
	switch n.Keyword() {
	case "delay_loop":
		duration(&i.interval, time.Microsecond, reading.MaxTime)
	case "connect_timeout":
		duration(&i.timeout, time.Microsecond, maxTimeout)
	case "delay_before_retry":
		duration(&i.beforeRetry, 0, reading.MaxTime)
	case "warmup":
		duration(&i.warmup, 0, reading.MaxTime)
	case "slow_start":
		duration(&i.slowStart, 0, maxTimeout)
	case "alpha":
		boolean(&i.alpha)
	case "inhibit_on_failure":
		boolean(&i.inhibit)
	case "retry", "nb_get_retry":
		read := l.WholeNumber
		if i.checker {
			read = l.Number
		}
		if v, ok := read(syntax.Warning, n.Keyword(), n.Args()[0], 0, math.MaxInt32, "it is ignored"); ok {
			i.retry = &v
		}
	case "weight":
		l.weight(i, n.Args()[0])
	case "lvs_method", "lb_kind":
		if f, ok := l.forwarding(n); ok {
			i.method = &f
		}
	case "virtualhost":
		if args := n.Args(); len(args) > 0 {
			i.host = &args[0].Text
		} else {
			l.Warn(n.Behind(), "add the host name", "virtualhost has no value: it is ignored")
		}
	default:
		return false
	}
	return true
}

func (l *loader) weight(i *inherited, w syntax.Word) {
	least := 0
	if i.virtual {
		least = 1
	}
	v, ok := l.Number(syntax.Warning, "weight", w, least, maxWeight, "1 is used")
	if !ok {
		v = defaultWeight
	}
	i.weight = &v
}

// forwarding reads NAT, DR, or TUN [type ipip|gue port N|gre] [nocsum|csum|remcsum]. Like keepalived, it ignores an
// unknown method, with a warning. An incomplete tunnel is an error, because packets would not reach the server.
func (l *loader) forwarding(n *syntax.Node) (Forwarding, bool) {
	var f Forwarding
	args := n.Args()
	i := slices.Index([]string{"NAT", "DR", "TUN"}, args[0].Text)
	if i < 0 {
		remedy := "use NAT, DR or TUN, in capitals"
		if tunnel := strings.ToLower(args[0].Text); slices.Contains(tunnels, tunnel) {
			remedy = "use TUN type " + tunnel
		}
		l.Warn(args[0], remedy, "unknown forwarding method %s: it is ignored", quote(args[0].Text))
		return f, false
	}
	f.Method = Method(i)
	rest := args[1:]
	if f.Method != TUN {
		if len(rest) > 0 {
			l.Advise(rest[0], "remove the option",
				"the forwarding method %s takes no options: %s is ignored", f.Method, quote(rest[0].Text))
		}
		return f, true
	}
	for ; len(rest) > 0; rest = rest[1:] {
		w := rest[0]
		if w.Text == "type" || w.Text == "port" {
			if len(rest) == 1 {
				l.Fail(w, "add the missing value", "the tunnel option %s has no value", w.Text)
				return f, false
			}
			rest = rest[1:]
		}
		if !l.tunnelOption(&f, w, rest[0]) {
			return f, false
		}
	}
	switch {
	case (f.Tunnel == GUE) != (f.Port != 0):
		l.Fail(args[0], "use TUN type gue port NUMBER, or remove the port from any other type of tunnel",
			"a gue tunnel needs a port, and other types of tunnel must not have one")
	case f.Tunnel == IPIP && f.Checksum != NoChecksum, f.Tunnel == GRE && f.Checksum == RemoteChecksum:
		l.Fail(args[0], "remove "+f.Checksum.String(), "a tunnel of type %s does not support the option %s", f.Tunnel, f.Checksum)
	default:
		return f, true
	}
	return f, false
}

// tunnelOption reads one option of TUN. value is the word after type or port. For any other
// option it is the option itself.
func (l *loader) tunnelOption(f *Forwarding, name, value syntax.Word) bool {
	sums := []string{"nocsum", "csum", "remcsum"}
	switch {
	case name.Text == "type":
		i := slices.Index(tunnels, value.Text)
		if i < 0 {
			l.Fail(value, "use ipip, gue or gre", "unknown tunnel type %s", quote(value.Text))
			return false
		}
		f.Tunnel = Tunnel(i)
	case name.Text == "port":
		v, ok := l.Number(syntax.Error, "port", value, 1, 65535, "the tunnel cannot use this port")
		f.Port = uint16(v)
		return ok
	case slices.Contains(sums, name.Text):
		f.Checksum = Checksum(slices.Index(sums, name.Text))
	default:
		known := slices.Concat([]string{"type", "port"}, sums)
		l.Fail(name, reading.DidYouMean(name.Text, known), "unknown option %s of TUN", quote(name.Text))
		return false
	}
	return true
}

// serverDraft is a virtual server that is not complete yet: settings that depend on each other or on the
// real servers are still missing.
type serverDraft struct {
	Server
	head    []syntax.Word // the words after virtual_server
	members []groupMember // one for each of Services
	inherited
	family      bool // ip_family is given; its value is in six
	six         bool
	proto       syntax.Word
	ops         syntax.Word
	granularity syntax.Word
	quorum      syntax.Word
	hysteresis  syntax.Word
	sched       syntax.Word
	flags       []syntax.Word
	sorry       syntax.Word
	sorryMethod *Forwarding
	lost        bool // a real server was dropped because of an error
}

// readServer reads a virtual_server.
func (l *loader) readServer(block *syntax.Node) {
	d := &serverDraft{head: block.Args(), inherited: inherited{virtual: true}}
	d.Pos, d.Quorum, d.Scheduler = block.Head().Pos, 1, "wlc"
	d.Alert = reading.First(l.given.Alert, nil, false)
	if !l.readServices(d, block) {
		return
	}
	reals := 0
	for _, n := range l.Good(block) {
		if n.Keyword() == "real_server" {
			reals++
		} else if !l.readBalancing(d, n) && !l.readQuorum(d, n) {
			l.readInherited(&d.inherited, n)
		}
	}
	l.finishBalancing(d)
	d.RealServers = slices.Grow(d.RealServers, reals)
	l.Each(block.Children, "real_server", func(n *syntax.Node) { l.readReal(d, n) })
	l.finishServer(d, block)
}

// readServices reads the words after virtual_server.
func (l *loader) readServices(d *serverDraft, block *syntax.Node) bool {
	const effect = "keepalived drops the virtual server"
	first := d.head[0]
	if first.Text != "fwmark" && first.Text != "group" {
		addr, ok := l.endpoint(block, effect)
		if !ok {
			return false
		}
		d.add(groupMember{ServiceAddr: ServiceAddr{Addr: addr, IPv6: addr.Addr().Is6()}, word: first})
		d.Name = d.Services[0].String()
		return true
	}
	if len(d.head) == 1 {
		l.Fail(block.Behind(), "add the missing value after "+first.Text,
			"virtual_server %s has no value, which makes keepalived crash", first.Text)
		return false
	}
	value := d.head[1]
	if first.Text == "fwmark" {
		mark, ok := l.LeadingNumber("fwmark", value, 1, maxMark, effect)
		if !ok {
			return false
		}
		d.add(groupMember{ServiceAddr: ServiceAddr{FWMark: uint32(mark)}, word: first})
		d.Name = d.Services[0].String()
		return true
	}
	names := make([]string, 0, len(l.groups))
	for _, g := range l.groups {
		if names = append(names, g.name.Text); g.name.Text == value.Text {
			d.add(g.members...)
			d.Group, d.Name = value.Text, "group "+value.Text
			return len(g.members) > 0
		}
	}
	l.Fail(value, reading.DidYouMean(value.Text, names), "there is no virtual_server_group %s: %s", quote(value.Text), effect)
	return false
}

func (d *serverDraft) add(members ...groupMember) {
	for _, m := range members {
		d.members = append(d.members, m)
		d.Services = append(d.Services, m.ServiceAddr)
	}
}

// readBalancing reads the keywords about scheduling, protocol and persistence. It returns false for any other keyword.
func (l *loader) readBalancing(d *serverDraft, n *syntax.Node) bool {
	w := n.Head()
	if len(n.Args()) > 0 {
		w = n.Args()[0]
	}
	switch n.Keyword() {
	case "lvs_sched", "lb_algo":
		if !slices.Contains(schedulers, w.Text) {
			l.Warn(w, reading.DidYouMean(w.Text, schedulers), "unknown scheduler %s: wlc is used", quote(w.Text))
			w.Text = "wlc"
		}
		d.sched, d.Scheduler = w, w.Text
	case "sh-port", "sh-fallback", "mh-port", "mh-fallback", "flag-1", "flag-2", "flag-3":
		d.flags = append(d.flags, n.Head())
	case "protocol":
		switch strings.ToUpper(w.Text) {
		case "TCP":
			d.Protocol = TCP
		case "UDP":
			d.Protocol = UDP
		case "SCTP":
			d.Protocol = SCTP
		default:
			d.proto = w // finishBalancing reports it, if it is missed
		}
	case "ops":
		d.ops, d.OnePacket = w, true
	case "persistence_timeout":
		d.Persistence = defaultPersistence
		if len(n.Args()) > 0 {
			v, ok := l.WholeNumber(syntax.Warning, n.Keyword(), w, 0, int(maxLVSTimeout/time.Second), "persistence is turned off")
			d.Persistence = 0
			if ok {
				d.Persistence = time.Duration(v) * time.Second
			}
		}
	case "persistence_granularity":
		d.granularity = w
	case "persistence_engine":
		d.Engine = w.Text
	case "ip_family":
		d.six, d.family, _ = l.family(w, syntax.Warning)
	default:
		return false
	}
	return true
}

const defaultPersistence = 360 * time.Second

// readQuorum reads the keywords about the quorum, the sorry server and notify scripts. It
// returns false for any other keyword.
func (l *loader) readQuorum(d *serverDraft, n *syntax.Node) bool {
	switch n.Keyword() {
	case "quorum":
		d.Quorum = 1
		d.quorum = n.Args()[0]
		if v, ok := l.Number(syntax.Warning, "quorum", d.quorum, 1, maxMark, "1 is used"); ok {
			d.Quorum = v
		}
	case "hysteresis":
		d.hysteresis = n.Args()[0]
		if v, ok := l.Number(syntax.Warning, "hysteresis", d.hysteresis, 0, maxMark, "it is ignored"); ok {
			d.Hysteresis = v
		}
	case "quorum_up":
		l.notify(&d.QuorumUp, n)
	case "quorum_down":
		l.notify(&d.QuorumDown, n)
	case "omega":
		d.Omega = true
		l.Flag(n)
	case "alpha", "inhibit_on_failure":
		on := true
		if n.Keyword() == "alpha" {
			d.alpha = &on
		} else {
			d.inhibit = &on
		}
		l.Flag(n)
	case "smtp_alert":
		l.Switch(&d.Alert, n)
	case "ha_suspend":
		d.HASuspend = true
	case "sorry_server":
		if addr, ok := l.endpoint(n, "keepalived drops it"); ok {
			if d.Sorry != nil {
				l.Advise(n.Head(), "remove one of the two", "sorry_server is given twice: the last one is used")
			}
			d.Sorry, d.sorry = &SorryServer{Addr: addr, Pos: n.Args()[0].Pos}, n.Args()[0]
		}
	case "sorry_server_inhibit", "sorry_server_lvs_method":
		if d.Sorry == nil {
			l.Warn(n.Head(), "move this line below sorry_server",
				"%s is ignored, because there is no sorry_server before it", n.Keyword())
		} else if n.Keyword() == "sorry_server_inhibit" {
			d.Sorry.Inhibit = true
		} else if f, ok := l.forwarding(n); ok {
			d.sorryMethod = &f
		}
	default:
		return false
	}
	return true
}

// notify reads the command for a notification.
func (l *loader) notify(to *reading.Command, n *syntax.Node) {
	if len(to.Args) > 0 {
		l.Warn(n.Head(), "remove one of the two", "%s is given twice: the first one is used", n.Keyword())
		return
	}
	*to = l.NotifyCommand(n)
}

// readReal reads a real_server. If keepalived would drop the server, that is an error.
func (l *loader) readReal(d *serverDraft, block *syntax.Node) {
	word := block.Args()[0]
	addr, ok := l.endpoint(block, "keepalived drops the real server")
	if !ok {
		d.lost = true
		return
	}
	r := RealServer{Addr: addr, Alert: reading.First(l.given.Alert, nil, true), Pos: word.Pos}
	var own inherited
	for _, n := range l.Good(block) {
		switch n.Keyword() {
		case "uthreshold":
			l.threshold(n, &r.UpperThreshold)
		case "lthreshold":
			l.threshold(n, &r.LowerThreshold)
		case "notify_up":
			l.notify(&r.NotifyUp, n)
		case "notify_down":
			l.notify(&r.NotifyDown, n)
		case "smtp_alert":
			l.Switch(&r.Alert, n)
		default:
			l.readInherited(&own, n)
		}
	}
	in := own.over(d.inherited)
	r.Forwarding = reading.First(in.method, nil, Forwarding{})
	r.Weight = reading.First(in.weight, nil, defaultWeight)
	r.Inhibit = reading.First(in.inhibit, nil, false)
	r.SlowStart = reading.First(in.slowStart, nil, 0)
	if r.LowerThreshold > r.UpperThreshold {
		l.Fail(word, "raise uthreshold, or remove lthreshold", "lthreshold %d is above uthreshold %d: the kernel refuses the real server", r.LowerThreshold, r.UpperThreshold)
		r.LowerThreshold = 0 // a start with errors goes on, and the kernel must not refuse the others for this one
	}
	r.Addr = l.portOf(d, r.Addr, r.Forwarding, word)
	for i := range d.RealServers {
		if d.RealServers[i].Addr == r.Addr {
			l.Warn(word, "remove one of the two", "real_server %s is given twice: the second one is ignored", spaced(r.Addr))
			return
		}
	}
	for _, n := range l.Good(block) {
		if more := l.readChecker(d, &r, in, n); r.Checkers == nil {
			r.Checkers = more
		} else {
			r.Checkers = append(r.Checkers, more...)
		}
	}
	r.Checkers = append(r.Checkers, l.lostCheckers(block, in)...)
	d.RealServers = append(d.RealServers, r)
}

// threshold reads uthreshold or lthreshold.
func (l *loader) threshold(n *syntax.Node, to *uint32) {
	if v, ok := l.Number(syntax.Warning, n.Keyword(), n.Args()[0], 0, maxThreshold, "it is ignored"); ok {
		*to = uint32(v)
	}
}

// portOf returns the server's address with a valid port. Only NAT can change the port of packets, so with the
// other methods the port must be that of the service.
func (l *loader) portOf(d *serverDraft, addr netip.AddrPort, f Forwarding, word syntax.Word) netip.AddrPort {
	if f.Method == NAT || addr.Port() == 0 {
		return addr
	}
	for _, s := range d.Services {
		switch port := s.Addr.Port(); {
		case s.FWMark != 0:
			return addr // not a mistake: packets keep their port
		case port != 0 && port != addr.Port():
			l.Warn(word, "use port "+strconv.Itoa(int(port))+", or use lvs_method NAT",
				"the forwarding method %s cannot change the port: %d is used, not %d", f.Method, port, addr.Port())
			if d.Group == "" {
				addr = netip.AddrPortFrom(addr.Addr(), port)
			}
			return addr
		}
	}
	return addr
}

// spaced formats an address and a port as in the configuration.
func spaced(a netip.AddrPort) string { return ServiceAddr{Addr: a}.String() }
