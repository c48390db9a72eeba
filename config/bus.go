package config

import (
	"regexp"

	"github.com/solovip/solovip/config/syntax"
)

// DBus contains the settings for publishing the states of instances on the system's D-Bus.
type DBus struct {
	On          bool   // enable_dbus
	Service     string // dbus_service_name; empty: [BusService]
	NoInterface string // dbus_no_interface_name: used in place of the interface for instances without one; empty: none
}

// BusService is the default service name on D-Bus.
const BusService = "org.keepalived.Vrrp1"

// busName matches valid service names on D-Bus.
var busName = regexp.MustCompile(`^[A-Za-z_-][A-Za-z0-9_-]*(\.[A-Za-z_-][A-Za-z0-9_-]*)+$`)

// readDBus reads a keyword about D-Bus. It returns false for any other keyword.
func (l *loader) readDBus(n *syntax.Node) bool {
	d := &l.cfg.Global.DBus
	switch n.Keyword() {
	case "enable_dbus":
		d.On = true
	case "dbus_service_name":
		if w := n.Args()[0]; busName.MatchString(w.Text) && len(w.Text) < 256 {
			d.Service = w.Text
		} else {
			l.Advise(w, "use words separated by dots, for example "+BusService+".blue",
				"dbus_service_name %s is not a valid D-Bus name: it is ignored", quote(w.Text))
		}
	case "dbus_no_interface_name":
		d.NoInterface = n.Args()[0].Text
	default:
		return false
	}
	return true
}
