package holding

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// ProtocolKeepalived marks the routes and rules of this program. keepalived uses the same number, which the
// kernel's rtnetlink.h reserves for it.
const ProtocolKeepalived = 18

// Extras are the routes and rules that a claim needs besides its virtual addresses.
type Extras struct {
	// Addresses are used only for the host itself: static_ipaddress.
	Addresses []Address `json:"addresses,omitempty"`
	Routes    []Route   `json:"routes,omitempty"`
	Rules     []Rule    `json:"rules,omitempty"`
	// Groups has, by the name of a track_group, the texts of the items it tracks.
	Groups map[string][]string `json:"groups,omitempty"`
	// Beside has the texts of the addresses that were found behind one of the host's own. Only the run state has it.
	Beside []string `json:"beside,omitempty"`
}

// Tracked returns e with the item, by its text, in the group. Without a group it returns e unchanged.
func (e Extras) Tracked(group, text string) Extras {
	if group == "" {
		return e
	}
	groups := map[string][]string{}
	maps.Copy(groups, e.Groups)
	groups[group] = append(slices.Clone(groups[group]), text)
	e.Groups = groups
	return e
}

// Group returns the items that a track_group tracks.
func (e Extras) Group(name string) Extras {
	return e.Only(e.Groups[name])
}

// Only returns the items that have one of the texts. Groups are left out.
func (e Extras) Only(texts []string) Extras {
	return Extras{Addresses: among(e.Addresses, texts), Routes: among(e.Routes, texts), Rules: among(e.Rules, texts)}
}

// Links returns the interfaces that are tracked because an item names them. As in keepalived, these are neither those of
// items with no_track nor those of routes with several hops.
func (e Extras) Links() []string {
	var names []string
	for _, a := range e.Addresses {
		names = append(names, a.Interface)
	}
	for _, r := range e.Routes {
		if !r.Untracked && len(r.Hops) == 1 {
			names = append(names, r.Hops[0].Interface)
		}
	}
	for _, r := range e.Rules {
		if !r.Untracked {
			names = append(names, r.In, r.Out)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// Texts returns the text of each item.
func (e Extras) Texts() []string {
	return slices.Concat(texts(e.Addresses), texts(e.Routes), texts(e.Rules))
}

func texts[T fmt.Stringer](all []T) []string {
	list := make([]string, len(all))
	for i, x := range all {
		list[i] = x.String()
	}
	return list
}

// Empty reports whether e has no items.
func (e Extras) Empty() bool { return len(e.Addresses)+len(e.Routes)+len(e.Rules) == 0 }

// Join returns the items of both, those of e first. Groups are left out.
func (e Extras) Join(o Extras) Extras {
	return Extras{Addresses: join(e.Addresses, o.Addresses), Routes: join(e.Routes, o.Routes), Rules: join(e.Rules, o.Rules)}
}

// Without returns the items of e that are not in o. Groups are left out.
func (e Extras) Without(o Extras) Extras {
	return Extras{Addresses: without(e.Addresses, o.Addresses), Routes: without(e.Routes, o.Routes), Rules: without(e.Rules, o.Rules)}
}

func join[T fmt.Stringer](a, b []T) []T { return slices.Concat(a, without(b, a)) }

// among returns the items that have one of the texts.
func among[T fmt.Stringer](all []T, texts []string) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !slices.Contains(texts, x.String()) })
}

// without compares items by their texts, which are complete for routes and rules.
func without[T fmt.Stringer](a, b []T) []T {
	if len(a) == 0 {
		return nil
	}
	unwanted := make(map[string]bool, len(b))
	for _, y := range b {
		unwanted[y.String()] = true
	}
	var left []T
	for _, x := range a {
		if len(b) == 0 || !unwanted[x.String()] {
			left = append(left, x)
		}
	}
	return left
}

// Route is a route with its settings in the kernel. The numbers are the kernel's own; 0 is its default, except for
// Protocol.
type Route struct {
	To netip.Prefix `json:"to"`
	// Type is a type of ip-route(8), such as blackhole or local; empty: unicast.
	Type      string     `json:"type,omitempty"`
	Hops      []Hop      `json:"hops,omitempty"`
	Source    netip.Addr `json:"source,omitzero"` // preferred source address
	Table     int        `json:"table,omitempty"` // 0: main
	Priority  int        `json:"priority,omitempty"`
	Scope     int        `json:"scope,omitempty"`
	TOS       int        `json:"tos,omitempty"`
	Realm     int        `json:"realm,omitempty"`
	Protocol  int        `json:"protocol"`
	Congctl   string     `json:"congctl,omitempty"` // congestion control algorithm for its connections
	Append    bool       `json:"append,omitempty"`  // add it behind other routes to the same destination, not before them
	Untracked bool       `json:"untracked,omitempty"`
	// Metrics are those of ip-route(8) by name, such as mtu. With " lock" after the name, the kernel does not
	// change the value.
	Metrics map[string]int `json:"metrics,omitempty"`
}

// Hop is one next hop of a route.
type Hop struct {
	Via       netip.Addr `json:"via,omitzero"`
	Interface string     `json:"interface,omitempty"` // empty: the one that leads to Via
	Weight    int        `json:"weight,omitempty"`    // relative to the other hops; 0 counts as 1
	Onlink    bool       `json:"onlink,omitempty"`    // treat Via as directly reachable, whatever the addresses say
}

// String returns the route in the syntax of ip-route(8).
func (r Route) String() string {
	var b strings.Builder
	word := func(name string, value any, given bool) {
		if given {
			fmt.Fprintf(&b, " %s %v", name, value)
		}
	}
	b.WriteString(strings.TrimSpace(r.Type + " " + r.To.String()))
	for _, h := range r.Hops {
		if len(r.Hops) > 1 {
			b.WriteString(" nexthop")
		}
		word("via", h.Via, h.Via.IsValid())
		word("dev", h.Interface, h.Interface != "")
		word("weight", h.Weight, h.Weight > 1)
		if h.Onlink {
			b.WriteString(" onlink")
		}
	}
	word("src", r.Source, r.Source.IsValid())
	word("table", r.Table, r.Table != 0)
	word("metric", r.Priority, r.Priority != 0)
	word("scope", r.Scope, r.Scope != 0)
	word("tos", r.TOS, r.TOS != 0)
	word("realm", r.Realm, r.Realm != 0)
	word("protocol", r.Protocol, r.Protocol != ProtocolKeepalived)
	word("congctl", r.Congctl, r.Congctl != "")
	for _, name := range slices.Sorted(maps.Keys(r.Metrics)) {
		word(name, r.Metrics[name], true)
	}
	if r.Append {
		b.WriteString(" append")
	}
	return b.String()
}

// Rule is a policy routing rule with its settings in the kernel.
type Rule struct {
	IPv6     bool         `json:"ipv6,omitempty"`
	Not      bool         `json:"not,omitempty"`
	From     netip.Prefix `json:"from,omitzero"`
	To       netip.Prefix `json:"to,omitzero"`
	In       string       `json:"in,omitempty"`  // the interface that the packet came in by
	Out      string       `json:"out,omitempty"` // the interface that the socket is bound to
	TOS      int          `json:"tos,omitempty"`
	Mark     uint32       `json:"mark,omitempty"`
	Mask     uint32       `json:"mask,omitempty"` // for Mark; 0: compare all bits, or there is no Mark
	IPProto  int          `json:"ipproto,omitempty"`
	Sport    Range        `json:"sport,omitzero"`
	Dport    Range        `json:"dport,omitzero"`
	UIDs     Range        `json:"uids,omitzero"`
	Priority int          `json:"priority"`
	// Type is the action: goto, nop, blackhole, unreachable or prohibit; empty: look up Table.
	Type     string `json:"type,omitempty"`
	Table    int    `json:"table,omitempty"`
	Goto     int    `json:"goto,omitempty"`
	Realm    int    `json:"realm,omitempty"`
	Protocol int    `json:"protocol"`
	// SuppressLength and SuppressGroup ignore routes of the table whose prefix is no longer than that, or whose
	// interface is in that group. Both are stored plus one; 0: not set.
	SuppressLength int  `json:"suppress_length,omitempty"`
	SuppressGroup  int  `json:"suppress_group,omitempty"`
	Untracked      bool `json:"untracked,omitempty"`
	L3MDev         bool `json:"l3mdev,omitempty"` // look up the table of the packet's VRF, not Table
}

// Range is a range of numbers, including both ends. The zero Range is not set.
type Range struct {
	Given       bool
	First, Last uint32
}

// String returns the range, as in 10-20.
func (r Range) String() string { return fmt.Sprintf("%d-%d", r.First, r.Last) }

// String returns the rule in the syntax of ip-rule(8).
func (r Rule) String() string {
	var b strings.Builder
	word := func(name string, value any, given bool) {
		if given {
			fmt.Fprintf(&b, " %s %v", name, value)
		}
	}
	if r.Not {
		b.WriteString(" not")
	}
	word("from", r.From, r.From.IsValid())
	word("to", r.To, r.To.IsValid())
	word("iif", r.In, r.In != "")
	word("oif", r.Out, r.Out != "")
	word("tos", r.TOS, r.TOS != 0)
	word("fwmark", r.Mark, r.Mark != 0 && r.Mask == 0)
	word("fwmark", fmt.Sprintf("%#x/%#x", r.Mark, r.Mask), r.Mask != 0)
	word("ipproto", r.IPProto, r.IPProto != 0)
	word("sport", r.Sport, r.Sport.Given)
	word("dport", r.Dport, r.Dport.Given)
	word("uidrange", r.UIDs, r.UIDs.Given)
	switch r.Type {
	case "":
		if word("table", r.Table, !r.L3MDev); r.L3MDev {
			b.WriteString(" l3mdev")
		}
	case "goto":
		word("goto", r.Goto, true)
	default:
		b.WriteString(" " + r.Type)
	}
	word("realms", r.Realm, r.Realm != 0)
	word("suppress_prefixlength", r.SuppressLength-1, r.SuppressLength != 0)
	word("suppress_ifgroup", r.SuppressGroup-1, r.SuppressGroup != 0)
	word("protocol", r.Protocol, r.Protocol != ProtocolKeepalived)
	word("priority", r.Priority, true)
	if r.IPv6 && !r.From.IsValid() && !r.To.IsValid() {
		b.WriteString(" inet6")
	}
	return strings.TrimPrefix(b.String(), " ")
}
