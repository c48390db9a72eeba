package config

import (
	"math"
	"net/netip"
	"strings"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// The defaults of global_defs.
const (
	defaultVersion     = 2
	defaultIface       = "eth0"
	defaultDownAdverts = 3
	maxGARPDelay       = 4294 * time.Second // keepalived stores it as 32 bits of microseconds
)

// garp contains GARP settings as given in one block; nil means not given.
type garp struct {
	delay, lowerDelay, refresh    *time.Duration
	repeat, lowerRepeat, refreshN *int
	interval, naInterval          time.Duration
	elsewhere                     *time.Duration
	all                           bool // elsewhere applies to all interfaces
}

// globalDefaults sets the defaults for a configuration without global_defs.
func (l *loader) globalDefaults() {
	l.cfg.Global = Global{
		RouterID: l.opt.Hostname, Version: defaultVersion, DefaultIface: l.InterfaceName(defaultIface),
		McastGroup:  netip.MustParseAddr("224.0.0.18"),
		McastGroup6: netip.MustParseAddr("ff02::12"),
		Firewall:    Firewall{Priority: -1},
		Dumps:       Dumps{State: "/tmp/keepalived.data", Stats: "/tmp/keepalived.stats", JSON: "/tmp/keepalived.json"},
	}
	l.down = defaultDownAdverts
}

// readGlobal reads one global_defs block. A later one adds to it.
func (l *loader) readGlobal(block *syntax.Node) {
	g := &l.cfg.Global
	for _, n := range l.Good(block) {
		var w syntax.Word
		if args := n.Args(); len(args) > 0 {
			w = args[0]
		}
		switch n.Keyword() {
		case "router_id":
			if w.Text != "" {
				g.RouterID = w.Text
			}
		case "vrrp_version":
			if v, ok := l.Number(Warning, n.Keyword(), w, 2, 3, "2 is used"); ok {
				g.Version = v
			}
		case "vrrp_mcast_group4":
			l.mcastGroup(n, &g.McastGroup, false)
		case "vrrp_mcast_group6":
			l.mcastGroup(n, &g.McastGroup6, true)
		case "default_interface":
			l.interfaceName(n.Keyword(), w, &g.DefaultIface)
		case "vrrp_startup_delay":
			if d, ok := l.WholeSeconds(Warning, n.Keyword(), w, 0, maxGARPDelay, "it is ignored"); ok {
				g.StartupDelay = d
			}
		case "vrrp_delay_after_boot":
			if d, ok := l.Seconds(Warning, n.Keyword(), w, 0, maxGARPDelay, "it is ignored"); ok {
				g.DelayAfterBoot = d
			}
		case "vrrp_garp_interval":
			if d, ok := l.Seconds(Warning, n.Keyword(), w, 0, maxGARPDelay, "gratuitous ARPs are sent without a pause"); ok {
				l.garp.interval = d
			}
		case "vrrp_gna_interval":
			if d, ok := l.Seconds(Warning, n.Keyword(), w, 0, maxGARPDelay,
				"unsolicited neighbour advertisements are sent without a pause"); ok {
				l.garp.naInterval = d
			}
		case "vrrp_min_garp":
			if on, ok := l.Boolean(n); ok && on {
				one, none := 1, time.Duration(0)
				l.garp.repeat, l.garp.delay = &one, &none
			}
		case "vrrp_down_timer_adverts":
			if v, ok := l.Number(Warning, n.Keyword(), w, 1, 100, "3 is used"); ok {
				l.down = v
			}
		case "vmac_prefix":
			l.vmacPrefix = l.linkPrefix(w)
		case "vmac_addr_prefix":
			l.vmacAddrPrefix = l.linkPrefix(w)
		case "vrrp_skip_check_adv_addr":
			l.skip = true
			l.Flag(n)
		default:
			if l.ScriptRule(n) || l.readFIFO(n) || l.readMail(n) || l.readHook(n) || l.readDump(n) || l.readOwn(n) || l.readDBus(n) || l.readStrictGlobal(n) || l.readIproute2(n) ||
				l.readConduct(l.conduct, n, strings.TrimPrefix(n.Keyword(), "vrrp_")) {
				continue
			}
			l.readGARP(&l.garp, n, strings.TrimPrefix(n.Keyword(), "vrrp_"))
		}
	}
}

// mcastGroup reads a multicast address into to.
func (l *loader) mcastGroup(n *syntax.Node, to *netip.Addr, v6 bool) {
	w := n.Args()[0]
	a, err := netip.ParseAddr(w.Text)
	switch {
	case err != nil || a.Is6() != v6 || a.Zone() != "":
		l.Warn(w, "use a multicast address, for example "+to.String(),
			"%s %s is not an address: %s is used", n.Keyword(), quote(w.Text), to)
	case !a.IsMulticast():
		l.Warn(w, "use a multicast address, for example "+to.String(), "%s %s is not a multicast address: %s is used", n.Keyword(), a, to)
	default:
		*to = a
	}
}

// readGARP reads a garp_ keyword of global_defs or of an instance.
func (l *loader) readGARP(g *garp, n *syntax.Node, keyword string) {
	delay := func(to **time.Duration, most time.Duration) {
		w := n.Args()[0]
		if v, ok := l.Number(Warning, n.Keyword(), w, 0, int(most/time.Second), "it is ignored"); ok {
			d := time.Duration(v) * time.Second
			*to = &d
		}
	}
	count := func(to **int, least int) {
		w := n.Args()[0]
		v, ok := l.Number(Warning, n.Keyword(), w, 0, min(math.MaxUint32, math.MaxInt), "it is ignored")
		if !ok {
			return
		}
		if v < least {
			l.Warn(w, "use a number greater than 0", "%s must be greater than 0: 1 is used", n.Keyword())
			v = least
		}
		*to = &v
	}
	switch keyword {
	case "garp_master_delay":
		delay(&g.delay, maxGARPDelay)
	case "garp_lower_prio_delay":
		delay(&g.lowerDelay, maxGARPDelay)
	case "garp_master_refresh":
		delay(&g.refresh, reading.MaxTime)
	case "garp_master_repeat":
		count(&g.repeat, 1)
	case "garp_lower_prio_repeat":
		count(&g.lowerRepeat, 0)
	case "garp_master_refresh_repeat":
		count(&g.refreshN, 1)
	case "garp_extra_if", "vmac_garp_intvl":
		w, all := n.Args()[0], len(n.Args()) > 1 && n.Args()[0].Text == "all"
		if all {
			w = n.Args()[1]
		}
		if v, ok := l.Number(Warning, n.Keyword(), w, 0, 86400, "it is ignored"); ok {
			d := time.Duration(v) * time.Second
			g.elsewhere, g.all = &d, all
		}
	}
}

// over returns the complete settings: those of g, else those of global, else keepalived's defaults.
func (g garp) over(global garp) GARP {
	delay := reading.First(g.delay, global.delay, 5*time.Second)
	repeat := reading.First(g.repeat, global.repeat, 5)
	all := global.all
	if g.elsewhere != nil {
		all = g.all
	}
	return GARP{
		Delay: delay, Repeat: repeat,
		LowerPrioDelay:  reading.First(g.lowerDelay, global.lowerDelay, delay),
		LowerPrioRepeat: reading.First(g.lowerRepeat, global.lowerRepeat, repeat),
		Refresh:         reading.First(g.refresh, global.refresh, 0),
		RefreshRepeat:   reading.First(g.refreshN, global.refreshN, 1),
		Interval:        global.interval,
		NAInterval:      global.naInterval,
		Elsewhere:       reading.First(g.elsewhere, global.elsewhere, 0),
		ElsewhereAll:    all,
	}
}
