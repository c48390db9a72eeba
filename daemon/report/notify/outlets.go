package notify

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/report/bus"
	"github.com/solovip/solovip/daemon/report/fifo"
	"github.com/solovip/solovip/internal/host/boottime"
	"github.com/solovip/solovip/internal/host/script"
	"github.com/solovip/solovip/node"
)

// This file announces states by the means other than scripts and the log: FIFOs, mail and D-Bus.

// Configure switches to the FIFOs, the mail relay and the D-Bus settings of the current configuration. It also forgets which notify scripts
// have failed.
func (n *Notifier) Configure() {
	s := n.claims.Settings()
	var all []fifo.Config
	for _, f := range []config.FIFO{s.Config.Global.FIFOs.All, s.Config.Global.FIFOs.VRRP} {
		all = append(all, fifo.Config{Path: f.Path, User: f.User, Reader: script.Script{Args: f.Script.Args, User: f.Script.User}})
	}
	n.FIFOs.Use(all...)
	n.mails.Use(s.Config.Global.Mail)
	n.useBus()
	n.Runs.forgetFailures()
}

// useBus publishes the states of the instances on D-Bus, if configured.
func (n *Notifier) useBus() {
	s := n.claims.Settings()
	wanted := s.Config.Global.DBus
	if !wanted.On {
		n.bus.Use(bus.Config{})
		return
	}
	cfg := bus.Config{Service: cmp.Or(wanted.Service, config.BusService)}
	for _, in := range s.Config.Instances {
		socket := s.Instances[in.Name].Socket
		cfg.Instances = append(cfg.Instances, bus.Instance{
			Name: in.Name, Interface: cmp.Or(in.Interface, wanted.NoInterface, "none"), VRID: in.VRID,
			Six: slices.ContainsFunc(append(socket.Peers, socket.Group), netip.Addr.Is6),
		})
	}
	n.bus.Use(cfg)
}

// mail sends a mail about a state, with keepalived's text, if the configuration asks for that. No mail is sent for STOP, because whoever
// has stopped the daemon already knows.
func (n *Notifier) mail(a node.Notify) {
	wanted, subject, body := n.claims.Instance(a.Name).Scripts.Notify().Mail, "VRRP Instance ", "VRRP Instance is no longer owning VRRP VIPs"
	if a.State == "MASTER" {
		body = "VRRP Instance is now owning VRRP VIPs"
	}
	if a.Group {
		wanted, subject, body = n.claims.Claim(a.Name).Settings.Scripts.Notify().Mail, "VRRP Group ", "All VRRP group instances are now in "+a.State+" state"
	}
	if !wanted || a.State == "STOP" || a.State == "FAULT" && n.claims.Settings().Config.Global.Mail.NoFaults {
		return
	}
	n.mails.Send(subject+a.Name+" - Entering "+a.State+" state", "=> "+body+" <=")
}

// tellFIFOs writes a state to the notify FIFOs, in keepalived's format.
func (n *Notifier) tellFIFOs(a node.Notify) {
	n.FIFOs.Tell(fmt.Sprintf(`%s "%s" %s %d`, kindOf(a), a.Name, a.State, a.Priority))
}

// TellStates writes the states of all instances and sync groups to the FIFOs after a reload, if the configuration asks for that.
func (n *Notifier) TellStates(of *node.Node) {
	if !n.claims.Settings().Config.Global.FIFOs.Reload {
		return
	}
	for _, c := range of.Snapshot(boottime.Now()).Claims {
		for _, in := range c.Instances {
			n.tellFIFOs(node.Notify{Name: in.Name, State: in.State, Priority: in.Priority})
		}
		if slices.ContainsFunc(n.claims.Settings().Config.SyncGroups, func(g config.SyncGroup) bool { return g.Name == c.Name }) {
			n.tellFIFOs(node.Notify{Name: c.Name, Group: true, State: c.State})
		}
	}
}
