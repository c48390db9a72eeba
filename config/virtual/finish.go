package virtual

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// finishBalancing resolves the settings that do not depend on the real servers.
func (l *loader) finishBalancing(d *serverDraft) {
	word := d.head[0]
	plain := slices.ContainsFunc(d.Services, func(s ServiceAddr) bool { return s.FWMark == 0 })
	switch {
	case !plain && d.Protocol != 0:
		d.Protocol = 0 // not a mistake: a firewall mark applies to any protocol
	case plain && d.Protocol == 0:
		d.Protocol = UDP
		if d.proto.Text != "" {
			l.Warn(d.proto, "use TCP, UDP or SCTP", "unknown protocol %s: UDP is used, as in keepalived", quote(d.proto.Text))
			break
		}
		l.Warn(word, "add protocol TCP or protocol UDP", "the virtual_server has no protocol: UDP is used, as in keepalived")
	}
	if d.OnePacket && plain && d.Protocol != UDP {
		d.OnePacket = false
		l.Warn(d.ops, "remove ops, or use protocol UDP", "ops (one-packet scheduling) only works with UDP, so it is ignored")
	}
	if d.Persistence == 0 && slices.ContainsFunc(d.Services, func(s ServiceAddr) bool { return s.FWMark == 0 && s.Addr.Port() == 0 }) {
		d.Persistence = defaultPersistence
		l.Warn(word, "add a port after the address, or set persistence_timeout",
			"a virtual_server without a port must be persistent: persistence_timeout 360 is used")
	}
	bits := map[string]SchedFlags{
		"sh-fallback": SchedFlag1, "mh-fallback": SchedFlag1, "sh-port": SchedFlag2, "mh-port": SchedFlag2,
		"flag-1": SchedFlag1, "flag-2": SchedFlag2, "flag-3": SchedFlag3,
	}
	for _, w := range d.flags {
		if of, _, _ := strings.Cut(w.Text, "-"); of != "flag" && of != d.Scheduler {
			l.Warn(w, "remove the flag, or use lvs_sched "+of,
				"%s is a flag of the scheduler %s, not of %s: the flag is ignored", w.Text, of, d.Scheduler)
			continue
		}
		d.SchedFlags |= bits[w.Text]
	}
}

// finishServer resolves the settings that depend on the real servers.
func (l *loader) finishServer(d *serverDraft, block *syntax.Node) {
	if len(d.RealServers) == 0 {
		if !d.lost && !l.AnyBad(block, "real_server") {
			l.Warn(d.head[0], "add a block real_server ADDRESS PORT { ... }",
				"virtual_server %s has no real server: it is ignored", d.Name)
		}
		return
	}
	if d.Sorry != nil {
		d.Sorry.Forwarding = reading.First(d.sorryMethod, d.method, Forwarding{})
		d.Sorry.Addr = l.portOf(d, d.Sorry.Addr, d.Sorry.Forwarding, d.sorry)
	}
	if l.finishFamily(d); len(d.RealServers) == 0 {
		return // that was reported
	}
	l.finishGranularity(d)
	l.finishQuorum(d)
	l.takeServices(d)
	l.cfg.Servers = append(l.cfg.Servers, d.Server)
}

// finishFamily sets the address family of services that are firewall marks. It reports servers of another
// family than their service, which is only possible with a tunnel.
func (l *loader) finishFamily(d *serverDraft) {
	six, known := d.six, d.family
	for _, m := range d.members {
		if m.FWMark != 0 && !m.family {
			continue
		}
		if d.family && d.six != m.IPv6 && d.Group == "" {
			l.Warn(d.head[0], "remove ip_family", "ip_family does not match the address of the virtual server, so ip_family is ignored")
		}
		six, known = m.IPv6, true
		break
	}
	if !known {
		i := max(slices.IndexFunc(d.RealServers, func(r RealServer) bool { return r.Forwarding.Method != TUN }), 0)
		six = d.RealServers[i].Addr.Addr().Is6()
		mixed := slices.ContainsFunc(d.RealServers, func(r RealServer) bool { return r.Addr.Addr().Is6() != six })
		if d.RealServers[i].Forwarding.Method == TUN && mixed {
			six = false
		}
	}
	for i, m := range d.members {
		if m.FWMark != 0 && !m.family {
			d.Services[i].IPv6 = six
		}
	}
	d.RealServers = slices.DeleteFunc(d.RealServers, func(r RealServer) bool {
		useful := slices.ContainsFunc(d.Services, func(s ServiceAddr) bool { return s.IPv6 == r.Addr.Addr().Is6() })
		return !l.sameFamily(d, r.Addr, r.Forwarding, "real_server", r.Pos) && !useful
	})
	if s := d.Sorry; s != nil && !l.sameFamily(d, s.Addr, s.Forwarding, "sorry_server", s.Pos) {
		d.Sorry = nil
	}
}

func (l *loader) sameFamily(d *serverDraft, addr netip.AddrPort, f Forwarding, keyword string, pos syntax.Pos) bool {
	if f.Method == TUN || !slices.ContainsFunc(d.Services, func(s ServiceAddr) bool { return s.IPv6 != addr.Addr().Is6() }) {
		return true
	}
	l.Fail(syntax.Word{Pos: pos, Width: 1}, "use the same address family throughout the virtual server, or use lvs_method TUN",
		"%s %s is not of the same address family as its virtual server: keepalived drops it", keyword, spaced(addr))
	return false
}

// finishGranularity reads persistence_granularity: a netmask for IPv4, a prefix length for IPv6. It makes a
// virtual server persistent.
func (l *loader) finishGranularity(d *serverDraft) {
	w := d.granularity
	if w.Pos.IsZero() {
		return
	}
	switch {
	case d.Group != "": // nodes that synchronise their connections must agree
		l.Advise(w, "define a separate virtual_server for each address",
			"persistence_granularity has no effect in a virtual_server that uses a virtual_server_group, as in keepalived")
	case d.Services[0].IPv6:
		v, ok := l.Number(syntax.Warning, "persistence_granularity", w, 1, 128, "it is ignored")
		if !ok {
			return
		}
		d.Granularity = uint32(128 - v)
	default:
		mask, ok := dottedMask(w.Text)
		if !ok {
			l.Warn(w, "use a network mask, for example 255.255.255.0",
				"persistence_granularity %s is not a network mask: it is ignored", quote(w.Text))
			return
		}
		d.Granularity = ^mask
	}
	d.Persistence = cmp.Or(d.Persistence, defaultPersistence)
}

// dottedMask parses a mask like inet_aton(3): one to four numbers, of which the last fills the remaining bytes.
func dottedMask(text string) (uint32, bool) {
	parts := strings.Split(text, ".")
	if len(parts) > 4 {
		return 0, false
	}
	mask := uint64(0)
	for i, p := range parts {
		left := 8
		if i == len(parts)-1 {
			left = 8 * (5 - len(parts))
		}
		n, err := strconv.ParseUint(p, 0, 64)
		if err != nil || n >= 1<<left {
			return 0, false
		}
		mask = mask<<left | n
	}
	return uint32(mask), true
}

// finishQuorum lowers a quorum that can never be reached, as keepalived does.
func (l *loader) finishQuorum(d *serverDraft) {
	total := 0
	for _, r := range d.RealServers {
		total += r.Weight
	}
	if d.Quorum > total {
		if total > 0 || !d.quorum.Pos.IsZero() {
			l.Warn(l.at(d.quorum, d), "lower the quorum, or raise the weights",
				"quorum %d is more than the total weight of the real servers: quorum %d is used", d.Quorum, total)
		} else {
			l.Warn(d.head[0], "give at least one real server a weight above 0",
				"all real servers of virtual_server %s have weight 0, so none of them gets new connections", d.Name)
		}
		d.Quorum = total
	}
	if most := max(d.Quorum-1, 0); d.Hysteresis > most {
		l.Warn(d.hysteresis, "make hysteresis smaller than the quorum",
			"hysteresis %d is not less than the quorum: hysteresis %d is used", d.Hysteresis, most)
		d.Hysteresis = most
	}
}

// at returns w or, if w is not given, the first word of the virtual server.
func (*loader) at(w syntax.Word, d *serverDraft) syntax.Word {
	if w.Pos.IsZero() {
		return d.head[0]
	}
	return w
}

// service identifies a service in the kernel.
type service struct {
	ServiceAddr
	proto Protocol
}

// takeServices removes duplicate services from a virtual server, and warns about services that other virtual
// servers have as well. It warns only once for each pair, because a range may have many addresses.
func (l *loader) takeServices(d *serverDraft) {
	all := d.Services
	d.Services = nil
	seen := make(map[ServiceAddr]bool, len(all)) // there may be thousands
	twice, shared := map[syntax.Pos]bool{}, map[syntax.Pos]bool{}
	for i, s := range all {
		if seen[s] {
			if at := d.members[i].word; !twice[at.Pos] {
				twice[at.Pos] = true
				l.Advise(at, "remove one of the two", "the service %s is given twice in its virtual_server_group", s)
			}
			continue
		}
		seen[s] = true
		d.Services = append(d.Services, s)
		k := service{s, d.Protocol}
		other, is := l.services[k]
		switch {
		case !is:
			l.services[k] = d.Pos
		case !shared[other]:
			shared[other] = true
			l.Advise(d.head[0], "merge the two virtual servers",
				"the virtual_server at %[2]s already defines the same service %[1]s: the real servers of both blocks are used, "+
					"and all other settings come from the earlier block", s, other)
		}
	}
}
