package stories_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/health"
	"github.com/solovip/solovip/internal/testing/needs"
	"github.com/solovip/solovip/lab/cluster"
)

// ipmiNodeConf needs the key file, the peer, its controller's address, the password and the priority.
const ipmiNodeConf = `cluster edge {
    mode veto
    node n1 192.0.2.11
    node n2 192.0.2.12
    key_file %s
}
fencing {
    on_isolation fence
    reference 192.0.2.200
    agent_test_interval 5
    agent fence_ipmilan {
        node     %s
        ip       %s
        username admin
        password %s
        lanplus  1
        cipher   3
    }
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority %d
    virtual_ipaddress {
        ` + cluster.VIP + `/24
    }
}
`

// controllerConf configures OpenIPMI's simulator. It needs the address, and the program that stands for the chassis.
const controllerConf = `name "controller"
set_working_mc 0x20
startlan 1
  addr %s 623
  priv_limit admin
  allowed_auths_admin md5
  guid 00112233445566778899aabbccddeeff
endlan
chassis_control "%s"
user 2 true "admin" "secret" admin 10 md5
`

const controllerCommands = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
mc_enable 0x20
`

// chassis keeps the power status as the file "off" beside itself.
const chassis = `#!/bin/sh
off=${0%/*}/off
case $* in
*get*power*) if [ -e "$off" ]; then echo power:0; else echo power:1; fi ;;
*set*power\ 0*) touch "$off" ;;
esac
`

// ipmiPair is a pair in mode veto. Each node has a simulated management controller, which the other one uses for fencing.
type ipmiPair struct {
	*cluster.Network
	n1, n2, bmc1, bmc2 *cluster.Host
}

func newIPMIPair(t *testing.T) ipmiPair {
	t.Helper()
	needs.Programs(t, "fence_ipmilan", "ipmitool", "ipmi_sim")
	lan := cluster.NewNetwork(t, "192.0.2")
	p := ipmiPair{Network: lan, n1: lan.Add("n1", 11), n2: lan.Add("n2", 12), bmc1: lan.Add("bmc1", 21), bmc2: lan.Add("bmc2", 22)}
	lan.Add("router", 200)
	for _, bmc := range []*cluster.Host{p.bmc1, p.bmc2} {
		t.Cleanup(bmc.PowerOff)
		bmc.Write("chassis", chassis, 0o755)
		bmc.Write("lan.conf", fmt.Sprintf(controllerConf, bmc.Addr, bmc.Path("chassis")), 0o644)
		bmc.Write("commands", controllerCommands, 0o644)
		bmc.Shell("ipmi_sim -n -c lan.conf -f commands -s . </dev/null >>log 2>&1 &")
		lan.Await(bmc.Name+" listens", func() bool { return bmc.Shell("ss -Hlun sport = 623") != "" })
	}
	program, err := cluster.Binary()
	if err != nil {
		t.Fatal(err)
	}
	p.n1.Shell(program + " keygen -o " + p.keyFile())
	p.n1.Write(cluster.ConfFile, fmt.Sprintf(ipmiNodeConf, p.keyFile(), "n2", p.bmc2.Addr, "secret", 150), 0o600)
	p.giveBackup("secret")
	p.n1.StartNode()
	p.n2.StartNode()
	lan.Await("n1 holds, and failover is ready", func() bool { return p.n1.Has(cluster.VIP) && p.isReady() })
	return p
}

func (p ipmiPair) keyFile() string { return filepath.Join(p.Dir, "mesh.key") }

func (p ipmiPair) giveBackup(password string) {
	p.n2.Write(cluster.ConfFile, fmt.Sprintf(ipmiNodeConf, p.keyFile(), "n1", p.bmc1.Addr, password, 100), 0o600)
}

func (p ipmiPair) isReady() bool {
	is, _ := p.n1.Status()
	return is.Failover != nil && is.Failover.Ready
}

func switchedOff(bmc *cluster.Host) bool {
	_, err := os.Stat(bmc.Path("off"))
	return err == nil
}

func TestFenceAgentWithAWrongPassword(t *testing.T) {
	t.Parallel()
	p := newIPMIPair(t)
	p.giveBackup("forgotten")
	p.n2.Must("reload")
	p.Await("the holder says that a failover would not work", func() bool { return !p.isReady() })
	text := p.n1.Solovip("status").Text
	if !strings.Contains(text, "NOT ready") || !strings.Contains(text, "fence_ipmilan") || strings.Contains(text, "forgotten") {
		t.Errorf("the status says:\n%s", text)
	}
	p.n1.Must("ok-to-stop") // a clean stop needs no fencing

	p.giveBackup("secret")
	p.n2.Must("reload")
	p.Await("failover is ready again", p.isReady)
	if switchedOff(p.bmc1) || switchedOff(p.bmc2) {
		t.Fatal("a test has switched a node off")
	}

	p.n1.Shell("ip link set eth0 down")
	p.Await("n2 takes over", func() bool { return p.n2.Has(cluster.VIP) })
	if !switchedOff(p.bmc1) {
		t.Error("n2 has taken the VIP without switching n1 off")
	}
}

// A controller that shares its host's power supply cannot confirm that the host is off.
func TestControllerLosesPowerWithItsHost(t *testing.T) {
	t.Parallel()
	p := newIPMIPair(t)
	p.bmc1.PowerOff()
	p.n1.PowerOff()
	var outage health.Problem
	named := cluster.Happens(3*time.Minute, func() bool {
		is, _ := p.n2.Status()
		i := slices.IndexFunc(is.Problems, func(p health.Problem) bool { return p.Cause.Kind == health.FenceAgent })
		if i >= 0 {
			outage = is.Problems[i]
		}
		return i >= 0
	})
	helps := strings.Contains(outage.Text, "fence_ipmilan") && strings.HasSuffix(outage.Next, "solovip take VI_1")
	if !named || !helps || p.n2.Has(cluster.VIP) {
		t.Fatalf("n2 says: %s", p.n2.Solovip("status").Text)
	}
	p.n2.Must("take", "VI_1", "--yes")
	p.Await("n2 takes the VIP", func() bool { return p.n2.Has(cluster.VIP) })
}
