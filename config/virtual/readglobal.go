package virtual

import (
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/syntax"
)

// The limits of IPVS.
const (
	maxLVSTimeout = 31 * 24 * time.Hour // also the limit for persistence_timeout
	syncPort      = 8848
	maxSyncLen    = 65507
	defaultWeight = 1
	maxWeight     = math.MaxInt32
	maxMark       = min(math.MaxUint32, math.MaxInt)
	maxThreshold  = math.MaxInt32 // the kernel has 32 bits for it
)

// syncDraft is a sync daemon whose instance is not resolved yet.
type syncDraft struct {
	SyncDaemon
	instance syntax.Word
	id       bool // id is given
}

// readGlobal reads the keywords of a global_defs block that are about virtual servers.
func (l *loader) readGlobal(block *syntax.Node) {
	g := &l.cfg.Global
	for _, n := range l.Good(block) {
		switch n.Keyword() {
		case "lvs_flush":
			g.Flush = true
		case "lvs_flush_on_stop", "lvs_flush_onstop":
			g.FlushOnStop = FlushAll
			if args := n.Args(); len(args) > 0 {
				if g.FlushOnStop = FlushServices; args[0].Text != "VS" {
					g.FlushOnStop = FlushOwn
					l.Warn(args[0], "use lvs_flush_on_stop without a value, or with the value VS",
						"unknown value %s for lvs_flush_on_stop: the line is ignored", quote(args[0].Text))
				}
			}
		case "lvs_expire_nodest_conn":
			l.Switch(&g.ExpireNoDest, n)
		case "lvs_timeouts":
			l.readTimeouts(n)
		case "lvs_sync_daemon":
			l.readSync(n)
		case "checker_log_all_failures":
			l.Switch(&g.LogAllFailures, n)
		case "rs_init_notifies":
			g.InitNotifies = true
		}
	}
}

// readTimeouts reads lvs_timeouts [tcp S] [tcpfin S] [udp S].
func (l *loader) readTimeouts(n *syntax.Node) {
	names := []string{"tcp", "tcpfin", "udp"}
	to := []*time.Duration{&l.cfg.Global.Timeouts.TCP, &l.cfg.Global.Timeouts.TCPFin, &l.cfg.Global.Timeouts.UDP}
	for args := n.Args(); len(args) > 0; args = args[1:] {
		i := slices.Index(names, args[0].Text)
		if i < 0 {
			l.Warn(args[0], reading.DidYouMean(args[0].Text, names), "lvs_timeouts accepts only tcp, tcpfin and udp: %s is ignored",
				quote(args[0].Text))
			continue
		}
		if len(args) == 1 {
			l.Warn(args[0], "add a number of seconds", "lvs_timeouts %s has no value: it is ignored", args[0].Text)
			break
		}
		args = args[1:]
		if v, ok := l.WholeNumber(syntax.Warning, names[i], args[0], 0, int(maxLVSTimeout/time.Second), "it is ignored"); ok {
			*to[i] = time.Duration(v) * time.Second
		}
	}
}

// readSync reads lvs_sync_daemon INTERFACE [[inst] INSTANCE] [id N] [maxlen N] [port N]
// [ttl N] [group ADDRESS].
func (l *loader) readSync(n *syntax.Node) {
	options := []string{"inst", "id", "maxlen", "port", "ttl", "group"}
	args := n.Args()
	if l.sync != nil {
		l.Warn(n.Head(), "remove one of the two", "lvs_sync_daemon is given twice: the last one is used")
	}
	d := &syncDraft{SyncDaemon: SyncDaemon{
		Interface: l.InterfaceName(args[0].Text), Port: syncPort, TTL: 1,
		Group: netip.MustParseAddr("224.0.0.81"), Pos: args[0].Pos,
	}}
	l.sync = d
	args = args[1:]
	if len(args) > 0 && !slices.Contains(options, args[0].Text) {
		d.instance, args = args[0], args[1:]
	}
	for ; len(args) > 0; args = args[1:] {
		name := args[0]
		switch {
		case !slices.Contains(options, name.Text):
			l.Warn(name, reading.DidYouMean(name.Text, options), "unknown option %s of lvs_sync_daemon: it is ignored", quote(name.Text))
			continue
		case len(args) == 1:
			l.Warn(name, "add the missing value", "%s has no value: it is ignored", name.Text)
			return
		}
		args = args[1:]
		l.syncOption(d, name.Text, args[0])
	}
}

// syncOption reads one option of lvs_sync_daemon.
func (l *loader) syncOption(d *syncDraft, name string, w syntax.Word) {
	switch name {
	case "inst":
		d.instance = w
	case "id":
		if v, ok := l.Number(syntax.Warning, "id", w, 0, 255, "the instance's virtual_router_id is used"); ok {
			d.ID, d.id = uint8(v), true
		}
	case "maxlen":
		if v, ok := l.Number(syntax.Warning, name, w, 1, maxSyncLen, "it is ignored"); ok {
			d.MaxLen = uint16(v)
		}
	case "port":
		if v, ok := l.Number(syntax.Warning, name, w, 1, 65535, "8848 is used"); ok {
			d.Port = uint16(v)
		}
	case "ttl":
		if v, ok := l.Number(syntax.Warning, name, w, 1, 255, "1 is used"); ok {
			d.TTL = uint8(v)
		}
	case "group":
		a, err := netip.ParseAddr(w.Text)
		if err != nil || !a.IsMulticast() {
			l.Warn(w, "use a multicast address, for example 224.0.0.81",
				"group %s is not a multicast address: %s is used", quote(w.Text), d.Group)
			return
		}
		d.Group = a
	}
}

// oldSync reads lvs_sync_daemon_interface of an instance. It means the same as lvs_sync_daemon with that
// interface and instance, which has precedence.
func (l *loader) oldSync(s InstanceSync) {
	w := s.Statement.Args()[0]
	if l.sync != nil {
		l.Warn(s.Statement.Head(), "remove one of the two",
			"an IPVS sync daemon is already configured, so this lvs_sync_daemon_interface is ignored")
		return
	}
	l.sync = &syncDraft{instance: s.Instance, SyncDaemon: SyncDaemon{
		Interface: l.InterfaceName(w.Text), Port: syncPort, TTL: 1, Group: netip.MustParseAddr("224.0.0.81"), Pos: w.Pos,
	}}
}

// finishSync resolves the instance of the sync daemon.
func (l *loader) finishSync() {
	d := l.sync
	if d == nil {
		return
	}
	l.cfg.Global.Sync = &d.SyncDaemon
	if d.instance.Pos.IsZero() {
		return
	}
	names := make([]string, 0, len(l.given.Instances))
	for _, in := range l.given.Instances {
		if names = append(names, in.Name); in.Name == d.instance.Text {
			d.Instance = in.Name
			if !d.id {
				d.ID = in.VRID
			}
			return
		}
	}
	l.cfg.Global.Sync = nil
	l.Advise(d.instance, reading.DidYouMean(d.instance.Text, names),
		"there is no vrrp_instance %s, so no sync daemon is started", quote(d.instance.Text))
}

// readSSL reads the SSL block.
func (l *loader) readSSL(block *syntax.Node) {
	s := &l.cfg.SSL
	s.Pos = block.Head().Pos
	for _, n := range l.Good(block) {
		w := n.Args()[0]
		switch n.Keyword() {
		case "password":
			s.Password = w.Text
		case "ca":
			s.CA = w.Text
		case "certificate":
			s.Certificate = w.Text
		case "key":
			s.Key = w.Text
		}
	}
}
