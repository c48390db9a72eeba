package config

import (
	"cmp"
	"math"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// strict contains an instance's settings for strict conformance, and for packets sent to its addresses.
type strict struct {
	on     *bool       // strict_mode; nil: use vrrp_strict
	accept syntax.Word // the last accept or no_accept; zero: not given
}

// Firewall contains the settings of the rules that drop packets to virtual addresses.
type Firewall struct {
	Priority int  // nftables_priority; default -1
	Counters bool // nftables_counters
}

// readStrictGlobal reads a keyword of global_defs about strict conformance, firewall rules, unknown virtual
// routers or missing interfaces. It returns false for any other keyword.
func (l *loader) readStrictGlobal(n *syntax.Node) bool {
	to := &l.cfg.Global.Firewall
	switch n.Keyword() {
	case "vrrp_strict":
		l.strict = true
	case "dynamic_interfaces":
		l.cfg.Global.Dynamic = true
	case "log_unknown_vrids":
		l.cfg.Global.LogUnknown = true
	case "nftables_priority":
		if v, ok := l.Number(Warning, n.Keyword(), n.Args()[0], math.MinInt32, math.MaxInt32, "-1 is used"); ok {
			to.Priority = v
		}
	case "nftables_counters":
		to.Counters = true
	default:
		return false
	}
	return true
}

// readStrict reads a keyword of an instance about strict conformance. It returns false for any other keyword.
func (l *loader) readStrict(s *strict, n *syntax.Node) bool {
	switch n.Keyword() {
	case "strict_mode":
		if on, ok := l.Boolean(n); ok {
			s.on = &on
		}
	case "accept", "no_accept":
		s.accept = n.Head()
	default:
		return false
	}
	return true
}

// finishStrict sets whether packets to the virtual addresses are dropped. With vrrp_strict it also changes settings
// that violate the standard, as keepalived does. It must run before the other settings are completed.
func (l *loader) finishStrict(d *draft) {
	owner := d.Priority == 255 || d.priority.Pos.IsZero() && d.State == "MASTER"
	on := reading.First(d.strict.on, &l.strict, false)
	d.Strict = on
	d.NoAccept = !owner && (d.strict.accept.Text == "no_accept" || on && d.strict.accept.Text == "")
	if !on {
		return
	}
	if len(d.Addresses) == 0 && !d.noVIP {
		l.Fail(d.name, "add virtual_ipaddress { ... }, or remove vrrp_strict",
			"vrrp_instance %s has no virtual_ipaddress, which vrrp_strict requires: keepalived would not start", quote(d.Name))
	}
	if d.family.Is6() && len(d.Addresses) > 0 && !d.Addresses[0].Prefix.Addr().IsLinkLocalUnicast() {
		l.Warn(d.name, "list a link-local address first",
			"the first address of vrrp_instance %s is not link-local, although RFC 9568 requires that: the address is used anyway",
			quote(d.Name))
	}
	if !d.state.Pos.IsZero() && (d.State == "MASTER") != owner {
		d.State = map[bool]string{true: "MASTER", false: "BACKUP"}[owner]
		l.Warn(d.state, "use state "+d.State,
			"with vrrp_strict, the state must be MASTER for priority 255 and BACKUP for any other priority: state %s is used", d.State)
	}
	l.reset(d, !d.auth.Pos.IsZero(), "authentication", func() { d.auth = syntax.Word{} })
	l.reset(d, d.PreemptDelay > 0, "preempt_delay", func() { d.PreemptDelay = 0 })
	l.reset(d, d.DownAdverts != defaultDownAdverts, "down_timer_adverts", func() { d.DownAdverts = defaultDownAdverts })
	l.reset(d, d.vmac.base, "vmac_xmit_base", func() { d.vmac.base = false })
	l.reset(d, d.conduct["higher_prio_send_advert"], "higher_prio_send_advert", func() {})
	answers, given := d.conduct["lower_prio_no_advert"]
	l.reset(d, given && !answers, "lower_prio_no_advert off", func() {})
	d.conduct["higher_prio_send_advert"], d.conduct["lower_prio_no_advert"] = false, true
	l.reset(d, reading.First(d.garp.lowerRepeat, nil, 0) > 0, "garp_lower_prio_repeat", func() {})
	l.reset(d, reading.First(d.garp.lowerDelay, nil, 0) > 0, "garp_lower_prio_delay", func() {})
	d.garp.lowerRepeat, d.garp.lowerDelay = new(int), new(time.Duration)
	l.reset(d, d.Version == 2 && d.family.Is6(), "version 2 over IPv6", func() { d.Version = 3 })
	version := cmp.Or(d.Version, l.cfg.Global.Version)
	l.reset(d, d.strict.accept.Text == "accept" && !owner && version == 2 && !d.family.Is6(), "accept in version 2", func() { d.NoAccept = true })
	d.StrictDrops = d.NoAccept && d.strict.accept.Text != "no_accept" && len(d.Addresses)+len(d.Excluded) > 0
	if d.StrictDrops {
		l.Advise(d.name, "remove vrrp_strict and strict_mode; or, if the addresses are only gateways and the packets should be "+
			"dropped, add no_accept to the instance",
			"vrrp_strict drops every packet to the addresses of vrrp_instance %s, as in keepalived: no client is served", quote(d.Name))
	}
}

// reset removes a setting that vrrp_strict does not allow, and adds a warning.
func (l *loader) reset(d *draft, given bool, what string, undo func()) {
	if given {
		undo()
		l.Warn(d.name, "remove either that setting or vrrp_strict",
			"vrrp_strict does not allow %s: vrrp_instance %s runs without it", what, quote(d.Name))
	}
}
