package dump

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/solovip/solovip/vrrp/holding"
)

// tableMain is the number of the main routing table, which is the default.
const tableMain = 254

// texts returns the text of each route or rule.
func texts[T any](all []T, text func(T) string) []string {
	var out []string
	for _, one := range all {
		out = append(out, text(one))
	}
	return out
}

// words are the words of a line.
type words []string

// add appends a word with its value if given is true.
func (w *words) add(given bool, format string, args ...any) {
	if given {
		*w = append(*w, fmt.Sprintf(format, args...))
	}
}

// network returns a network as keepalived writes it: a single address has no prefix length.
func network(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

// route returns a route as keepalived writes it, without metrics such as mtu.
func route(r holding.Route) string {
	how := "prepend"
	switch {
	case r.Type != "":
		how = "add " + r.Type
	case r.Append:
		how = "append"
	}
	w := words{how, network(r.To)}
	w.add(r.Source.IsValid(), "src %s", r.Source)
	w.add(r.TOS != 0, "tos %d", r.TOS)
	if len(r.Hops) == 1 {
		w.hop(r.Hops[0])
	}
	w.add(r.Table != 0 && r.Table != tableMain, "table %d", r.Table)
	w.add(!r.Untracked, "proto %d", r.Protocol)
	w.add(r.Scope != 0, "scope %d", r.Scope)
	w.add(r.Priority != 0, "metric %d", r.Priority)
	w.add(r.Realm != 0, "realm %d", r.Realm)
	if len(r.Hops) == 1 {
		w.add(r.Hops[0].Onlink, "onlink")
	} else {
		for _, h := range r.Hops {
			w.add(true, "nexthop")
			w.hop(h)
			w.add(true, "weight %d", max(h.Weight, 1))
			w.add(h.Onlink, "onlink")
		}
	}
	// A route without an interface of its own is not tracked.
	w.add(r.Untracked || len(r.Hops) != 1 || r.Hops[0].Interface == "", "no_track")
	return strings.Join(w, " ")
}

// hop appends the next hop of a route.
func (w *words) hop(h holding.Hop) {
	family := "inet"
	if h.Via.Is6() {
		family = "inet6"
	}
	w.add(h.Via.IsValid(), "via %s %s", family, h.Via)
	w.add(h.Interface != "", "dev %s", h.Interface)
}

// rule returns a rule as keepalived writes it.
func rule(r holding.Rule) string {
	var w words
	w.add(r.Not, "not")
	from := "all"
	if r.From.IsValid() {
		from = network(r.From)
	}
	w.add(true, "from %s", from)
	if r.To.IsValid() {
		w.add(true, "to %s", network(r.To))
	}
	w.add(true, "priority %d tos %#x", r.Priority, r.TOS)
	w.add(r.Mark != 0 && r.Mask == 0, "fwmark %#x", r.Mark)
	w.add(r.Mask != 0, "fwmark %#x/%#x", r.Mark, r.Mask)
	w.add(r.In != "", "iif %s", r.In)
	w.add(r.Out != "", "oif %s", r.Out)
	w.add(r.SuppressLength != 0, "suppress_prefixlen %d", r.SuppressLength-1)
	w.add(r.SuppressGroup != 0, "suppress_ifgroup %d", r.SuppressGroup-1)
	w.add(r.UIDs.Given, "uidrange %s", r.UIDs)
	w.add(!r.Untracked, "protocol %d", r.Protocol)
	w.add(r.IPProto != 0, "ipproto %d", r.IPProto)
	w.add(r.Sport.Given, "sport %s", r.Sport)
	w.add(r.Dport.Given, "dport %s", r.Dport)
	w.add(r.Realm != 0, "realms %d/%d", r.Realm>>16, r.Realm&0xffff)
	switch r.Type {
	case "":
		w.add(!r.L3MDev, "lookup %d", r.Table)
		w.add(r.L3MDev, "l3mdev")
	case "goto":
		w.add(true, "goto %d", r.Goto)
	default:
		w.add(true, "type %s", r.Type)
	}
	w.add(r.Untracked, "no_track")
	return strings.Join(w, " ")
}
