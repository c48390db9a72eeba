package config

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
	"github.com/solovip/solovip/vrrp/holding"
)

// firstPreference is the preference of the first rule for which none is given. As in keepalived, it decreases
// by one for each further rule.
const firstPreference = 16384

// ruleOptions are the options of a rule that take a value.
var ruleOptions = []string{ //nolint:gochecknoglobals // a table
	"from", "to", "iif", "dev", "oif", "tos", "dsfield", "fwmark", "table", "lookup", "preference", "order", "priority", "goto", "type", "realms",
	"suppress_prefixlength", "suppress_ifgroup", "uidrange", "protocol", "ipproto", "ip_proto", "sport", "dport", "track_group",
}

// readRules reads the entries of virtual_rules or static_rules. Like keepalived, it drops invalid entries.
func (l *loader) readRules(block *syntax.Node, to *holding.Extras) {
	for _, n := range l.Good(block) {
		r := ruleDraft{Rule: holding.Rule{Protocol: holding.ProtocolKeepalived, Priority: -1}}
		if !l.readRule(&r, &words{rest: n.Words}) {
			continue
		}
		if r.L3MDev && (r.Type != "" || r.Table != 0) {
			l.Warn(n.Words[0], "remove one of the two", "this rule has both l3mdev and another action, so it is ignored")
			continue
		}
		if r.Type == "" && r.Table == 0 && !r.L3MDev {
			l.Warn(n.Words[0], `add an action, such as "table NUMBER" or "table NAME"`, "this rule has no action, so it is ignored")
			continue
		}
		if r.Priority < 0 {
			if _, known := l.unranked[n]; !known {
				l.unranked[n] = firstPreference - len(l.unranked)
			}
			r.Priority = l.unranked[n]
			l.Warn(n.Words[0], `add "preference NUMBER", with the same number on all nodes`,
				"a rule without a preference has no defined order: preference %d is used", r.Priority)
		}
		to.Rules = append(to.Rules, r.Rule)
		*to = to.Tracked(r.group, r.String())
	}
}

// rankRules gives each rule without a preference the one that it has in keepalived, which counts them in the order of
// the file. The blocks are read in another order.
func (l *loader) rankRules(nodes []*syntax.Node) {
	before := len(l.Report.Findings) // the same findings are added when the rules are read
	for _, n := range l.Usable(nodes) {
		switch n.Keyword() {
		case "static_rules":
			l.readRules(n, &holding.Extras{})
		case "vrrp_instance":
			l.Each(n.Children, "virtual_rules", func(block *syntax.Node) { l.readRules(block, &holding.Extras{}) })
		}
	}
	l.Report.Findings = l.Report.Findings[:before]
}

// ruleDraft is a rule that is being read.
type ruleDraft struct {
	holding.Rule
	group string // track_group
}

// readRule reads the words of a rule. It returns false if the rule is dropped.
func (l *loader) readRule(r *ruleDraft, w *words) bool {
	for w.next() {
		switch name := w.Word; name.Text {
		case "not":
			r.Not = true
		case "no_track":
			r.Untracked = true
		case "inet", "inet6":
			r.IPv6 = name.Text == "inet6"
		case "blackhole", "unreachable", "prohibit", "nop":
			r.Type = name.Text
		case "l3mdev":
			r.L3MDev = true
		case "nat", "tunnel-id":
			l.Advise(name, "add the rule from a notify script instead",
				"the rule option %s is not supported yet: the rule is ignored", name.Text)
			return false
		default:
			if !slices.Contains(ruleOptions, name.Text) {
				l.Warn(name, reading.DidYouMean(name.Text, ruleOptions), "%s is not a valid rule option: the rule is ignored",
					quote(name.Text))
				return false
			}
			if !w.next() {
				l.Fail(name, "add the missing value", "%s has no value: keepalived exits because of this, even on a reload", name.Text)
				return false
			}
			if !l.ruleOption(r, name.Text, w.Word) {
				l.Warn(w.Word, "", "%s %s is not a valid value: the rule is ignored", name.Text, quote(w.Text))
				return false
			}
		}
	}
	if r.SuppressGroup+r.SuppressLength > 0 && r.Table > 255 {
		l.Advise(w.Word, "use a table with a number up to 255",
			"suppress_prefixlength and suppress_ifgroup only work with tables up to 255: the rule is ignored")
		return false
	}
	return true
}

// ruleOption reads an option with its value. It returns false if the value is not valid.
func (l *loader) ruleOption(r *ruleDraft, name string, w syntax.Word) bool {
	number := func(to *int, table string, most uint32) bool {
		n, ok := l.named(table, w, most)
		*to = n
		return ok
	}
	switch name {
	case "from", "to":
		p, ok := network(w.Text, "")
		if !ok || p.Bits() == 0 {
			r.IPv6 = r.IPv6 || p.Addr().Is6()
			return ok // "all" is the default
		}
		if r.IPv6 = p.Addr().Is6(); name == "from" {
			r.From = p
		} else {
			r.To = p
		}
		return !r.From.IsValid() || !r.To.IsValid() || r.From.Addr().Is6() == r.To.Addr().Is6()
	case "iif", "dev":
		r.In = l.InterfaceName(w.Text)
	case "oif":
		r.Out = l.InterfaceName(w.Text)
	case "tos", "dsfield":
		return number(&r.TOS, "rt_dsfield", 255)
	case "fwmark":
		return r.mark(w.Text)
	case "table", "lookup":
		return number(&r.Table, "rt_tables", math.MaxInt32)
	case "preference", "order", "priority":
		return number(&r.Priority, "", math.MaxInt32)
	case "goto":
		r.Type = "goto"
		return number(&r.Goto, "", math.MaxInt32)
	case "type":
		r.Type = w.Text
		return slices.Contains([]string{"blackhole", "unreachable", "prohibit", "nop"}, w.Text)
	case "realms":
		return l.realms(&r.Realm, w)
	case "protocol":
		return number(&r.Protocol, "rt_protos", 255)
	case "track_group":
		r.group = l.knownGroup(w)
	default:
		return l.ruleRange(r, name, w)
	}
	return true
}

// ruleRange reads the options of a rule that match protocols, ports and users, and those that suppress routes.
func (l *loader) ruleRange(r *ruleDraft, name string, w syntax.Word) bool {
	switch name {
	case "ipproto", "ip_proto":
		protocols := map[string]int{"icmp": 1, "tcp": 6, "udp": 17, "gre": 47, "esp": 50, "ah": 51, "ipv6-icmp": 58, "vrrp": 112, "sctp": 132}
		n, known := protocols[strings.ToLower(w.Text)]
		if !known {
			n, known = l.named("", w, 255)
		}
		r.IPProto = n
		return known
	case "sport":
		return span(&r.Sport, w.Text, 16)
	case "dport":
		return span(&r.Dport, w.Text, 16)
	case "uidrange":
		return span(&r.UIDs, w.Text, 32)
	}
	n, ok := l.named("group", w, math.MaxInt16)
	if name == "suppress_ifgroup" {
		r.SuppressGroup = n + 1
	} else {
		r.SuppressLength = n + 1
	}
	return ok
}

// mark reads MARK or MARK/MASK.
func (r *ruleDraft) mark(text string) bool {
	text, mask, masked := strings.Cut(text, "/")
	n, err := strconv.ParseUint(text, 0, 32)
	if r.Mark = uint32(n); !masked || err != nil {
		return err == nil
	}
	n, err = strconv.ParseUint(mask, 0, 32)
	r.Mask = uint32(n)
	return err == nil && r.Mask != 0
}

// span reads FIRST-LAST, or a single number.
func span(to *holding.Range, text string, bits int) bool {
	first, last, both := strings.Cut(text, "-")
	if !both {
		last = first
	}
	a, err := strconv.ParseUint(first, 10, bits)
	b, err2 := strconv.ParseUint(last, 10, bits)
	*to = holding.Range{Given: true, First: uint32(a), Last: uint32(b)}
	return err == nil && err2 == nil && a <= b
}
