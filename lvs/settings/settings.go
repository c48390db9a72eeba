package settings

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
	"github.com/solovip/solovip/config/virtual"
	"github.com/solovip/solovip/lvs"
)

// Settings contains everything that a configuration says about virtual servers.
type Settings struct {
	LVS lvs.Config
	// Checks contains each check once. Identical checks of several real servers are shared.
	Checks map[lvs.CheckID]virtual.Checker

	Process    config.Process      // for the balancer's own process
	FIFOs      config.FIFOs        // which receive all notifications
	Mail       config.Mail         // the recipients of alerts
	Whole      error               // why these settings must not replace others, see [config.Config.Whole]
	servers    map[string]notified // by their names in LVS
	scriptUser string              // for scripts without a user
}

// notified is what notifications need of a virtual server. Its RealServers are only those with a script: all of them would take a
// quarter of the memory of a large site.
type notified struct {
	virtual.Server

	mailed []netip.AddrPort // the real servers with smtp_alert
}

func newNotified(v virtual.Server) notified {
	n := notified{Server: v}
	n.RealServers = nil
	for _, r := range v.RealServers {
		if len(r.NotifyUp.Args)+len(r.NotifyDown.Args) > 0 {
			n.RealServers = append(n.RealServers, r)
		}
		if r.Alert {
			n.mailed = append(n.mailed, r.Addr)
		}
	}
	return n
}

// New returns the settings for a configuration without errors. The caller fills in LVS.Overrides.
func New(cfg *config.Config) Settings {
	reals := 0
	for _, v := range cfg.Virtual.Servers {
		reals += len(v.RealServers)
	}
	s := Settings{
		Checks: make(map[lvs.CheckID]virtual.Checker, reals), servers: make(map[string]notified, len(cfg.Virtual.Servers)), scriptUser: cfg.Global.ScriptUser,
		FIFOs: cfg.Global.FIFOs, Mail: cfg.Global.Mail, Process: cfg.Process, Whole: cfg.Whole(),
		LVS: lvs.Config{
			Timeouts: lvs.Timeouts(cfg.Virtual.Global.Timeouts), Flush: cfg.Virtual.Global.Flush, InitNotifies: cfg.Virtual.Global.InitNotifies,
			ExpireNoDest: cfg.Virtual.Global.ExpireNoDest,
		},
	}
	switch cfg.Virtual.Global.FlushOnStop {
	case virtual.FlushOwn:
		s.LVS.OnStop = lvs.DeleteEach
	case virtual.FlushServices:
		s.LVS.OnStop = lvs.DeleteServices
	case virtual.FlushAll:
		s.LVS.OnStop = lvs.FlushAll
	}
	if d := cfg.Virtual.Global.Sync; d != nil {
		s.LVS.Sync = &lvs.Sync{Instance: d.Instance, Daemon: lvs.Daemon{
			Interface: d.Interface, ID: d.ID, MaxLen: d.MaxLen, Port: d.Port, TTL: d.TTL, Group: d.Group,
		}}
	}
	for _, v := range cfg.Virtual.Servers {
		server := s.server(v)
		for name, n := server.Name, 2; ; n++ { // two virtual servers may have the same service
			if _, taken := s.servers[server.Name]; !taken {
				break
			}
			server.Name = fmt.Sprintf("%s #%d", name, n)
		}
		s.servers[server.Name] = newNotified(v)
		s.LVS.Servers = append(s.LVS.Servers, server)
	}
	return s
}

// Script returns the script for a notification, including its user, or false if there is none.
func (s Settings) Script(n lvs.Notify) (reading.Command, bool) {
	v := s.servers[n.Server]
	var c reading.Command
	switch n.What {
	case lvs.QuorumUp:
		c = v.QuorumUp
	case lvs.QuorumDown:
		c = v.QuorumDown
	case lvs.RealUp, lvs.RealDown:
		for _, r := range v.RealServers {
			if r.Addr != n.Real {
				continue
			}
			if c = r.NotifyUp; n.What == lvs.RealDown {
				c = r.NotifyDown
			}
		}
	}
	c.User = cmp.Or(c.User, s.scriptUser)
	return c, len(c.Args) > 0
}

// names returns the names that keepalived uses for the servers in a notification.
func (s Settings) names(n lvs.Notify) (service, real string) {
	v := s.servers[n.Server]
	protocol := strings.ToLower(v.Protocol.String())
	address := func(a netip.AddrPort) string { return fmt.Sprintf("[%s]:%s:%d", a.Addr(), protocol, a.Port()) }
	service = "[" + v.Group + "]:0"
	if v.Group == "" {
		if service = address(v.Services[0].Addr); v.Services[0].FWMark != 0 {
			service = fmt.Sprint("FWM ", v.Services[0].FWMark)
		}
	}
	return service, address(n.Real)
}

// Line returns a notification in keepalived's format for FIFOs.
func (s Settings) Line(n lvs.Notify) string {
	service, real := s.names(n)
	switch n.What {
	case lvs.RealUp:
		return fmt.Sprintf("RS %s %s UP", real, service)
	case lvs.RealDown:
		return fmt.Sprintf("RS %s %s DOWN", real, service)
	case lvs.QuorumUp:
		return fmt.Sprintf("VS %s UP", service)
	case lvs.QuorumDown:
		return fmt.Sprintf("VS %s DOWN", service)
	}
	return ""
}

// LogLine returns the line with which keepalived logs that a real server comes or goes; empty: it logs none.
func (s Settings) LogLine(n lvs.Notify) string {
	if n.Why == "" || n.What != lvs.RealUp && n.What != lvs.RealDown { // the initial state, or a quorum
		return ""
	}
	service, real := s.names(n)
	if n.What == lvs.RealUp {
		return fmt.Sprintf("Adding service %s to VS %s", real, service)
	}
	return fmt.Sprintf("Removing service %s from VS %s", real, service)
}

// Alert returns the mail for a notification, with keepalived's subject. An empty subject means that no mail
// is sent: it is not configured, or the state is the initial one or was caused by the shutdown.
func (s Settings) Alert(n lvs.Notify) (subject, body string) {
	if n.Why == "" {
		return "", ""
	}
	service, real := s.names(n)
	v := s.servers[n.Server]
	switch n.What {
	case lvs.QuorumUp, lvs.QuorumDown:
		state, text := "UP", "Gained"
		if n.What == lvs.QuorumDown {
			state, text = "DOWN", "Lost"
		}
		if v.Alert {
			return fmt.Sprintf("Virtualserver %s - %s", service, state), fmt.Sprintf("=> %s quorum: %s <=", text, n.Why)
		}
	case lvs.RealUp, lvs.RealDown:
		state, text := "UP", "succeed"
		if n.What == lvs.RealDown {
			state, text = "DOWN", "failed"
		}
		if slices.Contains(v.mailed, n.Real) {
			return fmt.Sprintf("Realserver %s of virtual server %s - %s", real, service, state), fmt.Sprintf("=> CHECK %s on service: %s <=", text, n.Why)
		}
	}
	return "", ""
}

// server converts a virtual server.
func (s Settings) server(v virtual.Server) lvs.VirtualServer {
	out := lvs.VirtualServer{
		Name: v.Name, Quorum: v.Quorum, Hysteresis: v.Hysteresis, Omega: v.Omega, Follows: v.HASuspend, Group: v.Group != "",
		Service: lvs.Service{Scheduler: v.Scheduler, Persistence: v.Persistence},
	}
	if slices.ContainsFunc(v.Services, func(a virtual.ServiceAddr) bool { return a.FWMark != 0 && a.IPv6 }) {
		out.Name += " IPv6" // the same mark can be used for both families
	}
	if v.Protocol != 0 {
		out.Name += " " + v.Protocol.String() // the same address can be used for both TCP and UDP
	}
	if v.Persistence != 0 {
		out.Service.Granularity, out.Service.Engine = v.Granularity, v.Engine // only valid with persistence
	}
	if v.OnePacket {
		out.Service.Flags |= lvs.OnePacket
	}
	for from, to := range map[virtual.SchedFlags]lvs.Flags{
		virtual.SchedFlag1: lvs.SchedFlag1, virtual.SchedFlag2: lvs.SchedFlag2, virtual.SchedFlag3: lvs.SchedFlag3,
	} {
		if v.SchedFlags&from != 0 {
			out.Service.Flags |= to
		}
	}
	for _, a := range v.Services {
		key := lvs.ServiceKey{FWMark: a.FWMark, IPv6: a.IPv6}
		if a.FWMark == 0 {
			key = lvs.AddressKey(lvs.Protocol(v.Protocol), a.Addr)
		}
		out.Keys = append(out.Keys, key)
	}
	if v.Sorry != nil {
		out.Sorry = &lvs.Sorry{Addr: v.Sorry.Addr, Forwarding: forwarding(v.Sorry.Forwarding), Inhibit: v.Sorry.Inhibit}
	}
	out.Reals = slices.Grow(out.Reals, len(v.RealServers))
	for i := range v.RealServers {
		out.Reals = append(out.Reals, s.realServer(&v.RealServers[i]))
	}
	return out
}

// realServer converts a real server.
func (s Settings) realServer(r *virtual.RealServer) lvs.RealServer {
	out := lvs.RealServer{
		Addr: r.Addr, Forwarding: forwarding(r.Forwarding), Weight: r.Weight, Upper: r.UpperThreshold, Lower: r.LowerThreshold,
		Inhibit: r.Inhibit, SlowStart: r.SlowStart,
	}
	for _, c := range r.Checkers {
		if misc, ok := c.Check.(virtual.MiscCheck); ok {
			misc.User = cmp.Or(misc.User, s.scriptUser) // the same check with another user is another check
			c.Check = misc
		}
		id := ID(c)
		_, file := c.Check.(virtual.FileCheck)
		_, broken := c.Check.(virtual.BrokenCheck)
		out.Checks = append(out.Checks, lvs.Check{ID: id, Alpha: c.Alpha, Prompt: file || broken, Weighs: weighs(c.Check)})
		s.Checks[id] = c
	}
	return out
}

// weighs returns how a check changes the weight of its real server.
func weighs(c virtual.Check) lvs.AdjustKind {
	if misc, is := c.(virtual.MiscCheck); is && misc.Dynamic {
		return lvs.Set
	}
	if file, is := c.(virtual.FileCheck); is && file.Weight != 0 {
		return lvs.Add
	}
	return lvs.Keep
}

// forwarding converts a forwarding method. The constants of both packages have the same order.
func forwarding(f virtual.Forwarding) lvs.Forwarding {
	return lvs.Forwarding{
		Method: lvs.Method(f.Method), Tunnel: lvs.Tunnel(f.Tunnel), Port: f.Port, Checksum: lvs.Checksum(f.Checksum),
	}
}

// addressesIn returns the IP addresses among the arguments of a command. They tell the checks of one program apart, and unlike the
// other arguments they are no passwords.
func addressesIn(command string) (all []string) {
	for word := range strings.FieldsSeq(command) {
		word = strings.Trim(word, `'"`)
		if addr, err := netip.ParseAddr(word); err == nil {
			all = append(all, addr.WithZone("").String())
		} else if at, err := netip.ParseAddrPort(word); err == nil {
			all = append(all, at.String())
		}
	}
	return all
}

// about returns the target of a check, for people.
func about(c virtual.Checker) string {
	switch check := c.Check.(type) {
	case virtual.MiscCheck:
		return strings.Join(append([]string{check.Command.String()}, addressesIn(check.Command.Text)...), " ")
	case virtual.FileCheck:
		return check.File.Name
	case virtual.BFDCheck:
		return check.Name
	case virtual.BrokenCheck:
		return "broken"
	case virtual.PingCheck:
		return c.Target.Addr().String()
	case virtual.TCPCheck, virtual.HTTPCheck, virtual.SMTPCheck, virtual.DNSCheck, virtual.UDPCheck:
	}
	if c.Target == (netip.AddrPort{}) {
		return "nothing"
	}
	return c.Target.String()
}
