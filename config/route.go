package config

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp/holding"
)

// The options of a route: routeFlags take no value. routeNumbers take a number and have the same names as in
// ip-route(8). routeOthers are all others that are supported.
//
//nolint:gochecknoglobals // tables
var (
	routeScopes  = map[string]int{"local": 254, "broadcast": 253, "anycast": 253, "multicast": 0} // the least that the kernel takes, for types that lead somewhere
	routeTypes   = []string{"unicast", "blackhole", "unreachable", "prohibit", "throw", "local", "broadcast", "anycast", "multicast"}
	routeFlags   = slices.Concat(routeTypes, []string{"inet", "inet6", "onlink", "no_track", "append", "prepend", "add"})
	routeNumbers = []string{
		"mtu", "advmss", "rtt", "rttvar", "reordering", "window", "cwnd", "initcwnd", "initrwnd", "ssthresh", "rto_min", "hoplimit", "quickack", "fastopen_no_cookie",
	}
	routeOthers = []string{
		"to", "via", "gw", "or", "dev", "oif", "src", "scope", "table", "metric", "priority", "preference", "proto", "protocol", "tos", "dsfield",
		"weight", "nexthop", "realms", "features", "congctl", "track_group",
	}
	// Options that are not supported and without which the route would lead elsewhere or nowhere.
	routeMissing = []string{"vrf", "encap", "as"}
	// Options that are not supported, but do not change where the route leads.
	routeSpare = []string{"pref", "expires", "ttl-propagate"}
)

// words are the words of an entry that have not been read yet.
type words struct {
	syntax.Word // the current word
	rest        []syntax.Word
}

// next moves on to the next word. It returns false if there is none.
func (w *words) next() bool {
	if len(w.rest) == 0 {
		return false
	}
	w.Word, w.rest = w.rest[0], w.rest[1:]
	return true
}

// routeDraft is a route that is being read.
type routeDraft struct {
	holding.Route
	family string // inet or inet6, if given
	group  string // track_group
}

// readRoutes reads the entries of virtual_routes or static_routes. Like keepalived, it drops invalid entries.
func (l *loader) readRoutes(block *syntax.Node, to *holding.Extras) {
	for _, n := range l.Good(block) {
		r := routeDraft{Route: holding.Route{Protocol: holding.ProtocolKeepalived}}
		if !l.readRoute(&r, &words{rest: n.Words}) {
			continue
		}
		if !r.To.IsValid() {
			l.Warn(n.Words[0], "add a destination, as in 10.1.0.0/16 via 10.0.0.254", "this route has no destination, so it is ignored")
			continue
		}
		to.Routes = append(to.Routes, r.Route)
		*to = to.Tracked(r.group, r.String())
	}
}

// readRoute reads the words of a route. It returns false if the route is dropped.
func (l *loader) readRoute(r *routeDraft, w *words) bool {
	for w.next() {
		name := w.Word
		known := slices.Concat(routeFlags, routeNumbers, routeOthers, routeMissing, routeSpare)
		switch {
		case !slices.Contains(known, name.Text):
			if !l.destination(r, name, known) {
				return false
			}
		case slices.Contains(routeMissing, name.Text):
			l.Advise(name, "add the route from a notify script instead",
				"the route option %s is not supported yet: the route is ignored", name.Text)
			return false
		case slices.Contains(routeFlags, name.Text):
			routeFlag(r, name.Text)
		case name.Text == "nexthop":
			r.Hops = append(r.Hops, holding.Hop{})
		case !w.next():
			l.Fail(name, "add the missing value", "%s has no value: keepalived exits because of this, even on a reload", name.Text)
			return false
		case slices.Contains(routeSpare, name.Text):
			l.Warn(name, "remove the option, or add the route from a notify script instead",
				"the route option %s has no effect", name.Text)
		case !l.routeOption(r, name.Text, w):
			return false
		}
	}
	return l.finishRoute(r, w.Word)
}

// destination reads the destination network of a route.
func (l *loader) destination(r *routeDraft, w syntax.Word, known []string) bool {
	to, ok := network(w.Text, r.family)
	if !ok || r.To.IsValid() {
		l.Warn(w, reading.DidYouMean(w.Text, known), "%s is not a valid route option: the route is ignored", quote(w.Text))
		return false
	}
	r.To = to
	return true
}

// network reads a network, an address, or default.
func network(text, family string) (netip.Prefix, bool) {
	if text == "default" || text == "all" || text == "any" {
		if family == "inet6" {
			return netip.PrefixFrom(netip.IPv6Unspecified(), 0), true
		}
		return netip.PrefixFrom(netip.IPv4Unspecified(), 0), true
	}
	if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" {
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	p, err := netip.ParsePrefix(text)
	return p.Masked(), err == nil
}

// routeFlag reads an option without a value.
func routeFlag(r *routeDraft, name string) {
	switch name {
	case "inet", "inet6":
		r.family = name
	case "onlink":
		r.hop().Onlink = true
	case "no_track":
		r.Untracked = true
	case "append":
		r.Append = true
	case "prepend", "add", "unicast":
	default:
		r.Type = name
	}
}

// hop returns the next hop that is being read.
func (r *routeDraft) hop() *holding.Hop {
	if len(r.Hops) == 0 {
		r.Hops = []holding.Hop{{}}
	}
	return &r.Hops[len(r.Hops)-1]
}

// routeOption reads an option with its value. It returns false if the route is dropped.
func (l *loader) routeOption(r *routeDraft, name string, w *words) bool {
	number := func(to *int, table string, most uint32) bool {
		n, ok := l.named(table, w.Word, most)
		if !ok {
			l.Warn(w.Word, "", "%s %s is not a valid value: the route is ignored", name, quote(w.Text))
		}
		*to = n
		return ok
	}
	switch name {
	case "to":
		return l.destination(r, w.Word, nil)
	case "via", "gw", "or", "src":
		return l.routeAddress(r, name, w)
	case "dev", "oif":
		r.hop().Interface = l.InterfaceName(w.Text)
	case "weight":
		return number(&r.hop().Weight, "", 256)
	case "scope":
		return number(&r.Scope, "rt_scopes", 255)
	case "table":
		return number(&r.Table, "rt_tables", math.MaxInt32)
	case "metric", "priority", "preference":
		return number(&r.Priority, "", math.MaxInt32)
	case "proto", "protocol":
		return number(&r.Protocol, "rt_protos", 255)
	case "tos", "dsfield":
		return number(&r.TOS, "rt_dsfield", 255)
	case "realms":
		return l.realms(&r.Realm, w.Word)
	case "congctl":
		r.Congctl = w.Text
	case "track_group":
		r.group = l.knownGroup(w.Word)
	case "features":
		if w.Text == "ecn" {
			r.metric(name, 1)
		}
	default:
		lock := ""
		if w.Text == "lock" && w.next() {
			lock = " lock"
		}
		n, ok := metricTime(name, w.Text)
		if !ok && !number(&n, "", math.MaxInt32) {
			return false
		}
		r.metric(name+lock, n)
	}
	return true
}

func (r *routeDraft) metric(name string, n int) {
	if r.Metrics == nil {
		r.Metrics = map[string]int{}
	}
	r.Metrics[name] = n
}

// metricTime converts a time with a unit, such as 5ms or 1s, into the kernel's units: rtt is in eighths of a
// millisecond, rttvar in quarters, and rto_min in milliseconds.
func metricTime(name, text string) (int, bool) {
	parts := map[string]int64{"rtt": 8, "rttvar": 4, "rto_min": 1}[name]
	d, err := time.ParseDuration(text)
	return int(d.Milliseconds() * parts), parts > 0 && err == nil && d > 0 && d < time.Hour
}

// routeAddress reads a gateway or a source address.
func (l *loader) routeAddress(r *routeDraft, name string, w *words) bool {
	if (w.Text == "inet" || w.Text == "inet6") && !w.next() {
		l.Warn(w.Word, "add the missing address", "%s has no address: the route is ignored", name)
		return false
	}
	a, err := reading.HostAddress(w.Text)
	if err != nil || a.Zone() != "" {
		l.Warn(w.Word, "use an IP address", "%s %s is not an address: the route is ignored", name, quote(w.Text))
		return false
	}
	switch name {
	case "src":
		r.Source = a
	case "or":
		iface := r.hop().Interface
		r.Hops = append(r.Hops, holding.Hop{Via: a, Interface: iface})
	default:
		r.hop().Via = a
	}
	return true
}

// realms reads SOURCE/DESTINATION, or only the destination.
func (l *loader) realms(to *int, w syntax.Word) bool {
	first, second, both := strings.Cut(w.Text, "/")
	from, ok := 0, true
	if both {
		w.Text = first
		from, ok = l.named("rt_realms", w, 0xffff)
		w.Text = second
	}
	n, known := l.named("rt_realms", w, 0xffff)
	if !ok || !known {
		l.Warn(w, "", "unknown realm %s: the route or rule is ignored", quote(w.Text))
		return false
	}
	*to = from<<16 | n
	return true
}

// finishRoute checks the combination of a route's options.
func (l *loader) finishRoute(r *routeDraft, last syntax.Word) bool {
	var others []netip.Addr
	for _, h := range r.Hops {
		others = append(others, h.Via)
	}
	for _, a := range append(others, r.Source) {
		if r.To.Bits() == 0 && a.Is6() && r.To.Addr().Is4() && r.family == "" {
			r.To = netip.PrefixFrom(netip.IPv6Unspecified(), 0) // the gateway tells which family "default" is
		}
		if a.IsValid() && r.To.IsValid() && a.Is6() != r.To.Addr().Is6() {
			l.Warn(last, "use a gateway and a source address of the same family as the destination",
				"%s is not of the same address family as %s: the route is ignored", a, r.To)
			return false
		}
	}
	scope, leads := routeScopes[r.Type]
	r.Scope = cmp.Or(r.Scope, scope)
	if leads = leads || r.Type == ""; leads && len(r.Hops) == 0 && r.To.IsValid() {
		l.Warn(last, `add "via GATEWAY" or "dev INTERFACE"`, "the route to %s has no gateway and no interface: it is ignored", r.To)
		return false
	}
	if !leads {
		r.Hops = nil
	}
	return true
}
