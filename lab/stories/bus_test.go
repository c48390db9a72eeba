package stories_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

const busConf = `<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-Bus Bus Configuration 1.0//EN" "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
<busconfig><type>system</type><listen>unix:path=@DIR@/bus</listen><auth>EXTERNAL</auth>
<policy context="default"><allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/><allow own="*"/></policy></busconfig>
`

// nowhereNode has an instance without an interface, which keepalived 2.2.7 does not support yet.
const nowhereNode = `global_defs {
    dbus_no_interface_name nowhere
}
vrrp_instance VI_2 {
    virtual_router_id 60
    unicast_src_ip 10.99.0.11
    unicast_peer {
        10.99.0.12
    }
    virtual_ipaddress {
        10.99.0.4/24 dev eth0
    }
}
`

// TestDBus follows an instance on a private D-Bus. solovip and keepalived show the same properties and send the same
// signals.
func TestDBus(t *testing.T) {
	needs.Programs(t, "dbus-daemon")
	eachDaemon(t, func(t *testing.T, start starter) {
		b := newBench(t, "10.99.0")
		m := b.machine("n1", 11)
		daemon := exec.CommandContext(t.Context(), "dbus-daemon", "--nofork", "--nopidfile", "--config-file="+m.write("bus.conf", busConf, 0o644))
		if err := daemon.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = daemon.Wait() }) // the context has killed it
		address := "unix:path=" + filepath.Join(m.dir, "bus")
		t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", address)
		var conn *dbus.Conn
		b.await(await.Patience, "the bus answers", func() bool {
			var err error
			conn, err = dbus.Connect(address)
			return err == nil
		})
		t.Cleanup(func() { _ = conn.Close() })
		signals := make(chan *dbus.Signal, 100)
		conn.Signal(signals)
		if err := conn.AddMatchSignal(dbus.WithMatchMember("VrrpStatusChange")); err != nil {
			t.Fatal(err)
		}

		text := "global_defs {\n enable_dbus\n dbus_service_name org.keepalived.Vrrp1.blue\n}\n" + strings.Replace(plainNode, "%d", "150", 1)
		ours := strings.HasSuffix(t.Name(), "solovip")
		if ours {
			text += nowhereNode
		}
		start(m, m.write("keepalived.conf", strings.Replace(text, "%s", "", 1), 0o644))
		object := conn.Object("org.keepalived.Vrrp1.blue", "/org/keepalived/Vrrp1/Instance/eth0/50/IPv4")
		get := func(property string) any {
			v, err := object.GetProperty("org.keepalived.Vrrp1.Instance." + property)
			if err != nil {
				return err
			}
			return v.Value()
		}
		b.await(20*time.Second, "the instance is shown as master", func() bool {
			return reflect.DeepEqual(get("State"), []any{uint32(2), "Master"})
		}, m)
		// keepalived returns the name in a structure, although it publishes another type.
		if name := strings.Trim(fmt.Sprint(get("Name")), "[]"); name != "VI_1" {
			t.Errorf("its name is %s", name)
		}
		if _, err := conn.Object("org.keepalived.Vrrp1.blue", "/org/keepalived/Vrrp1/Instance/nowhere/60/IPv4").GetProperty("org.keepalived.Vrrp1.Instance.Name"); ours && err != nil {
			t.Errorf("the instance without an interface is not where it should be: %v", err)
		}
		for {
			select {
			case s := <-signals:
				if s.Path == object.Path() && s.Name == "org.keepalived.Vrrp1.Instance.VrrpStatusChange" && reflect.DeepEqual(s.Body, []any{uint32(2)}) {
					return
				}
			case <-time.After(await.Patience):
				t.Fatal("no signal of a master")
			}
		}
	})
}
