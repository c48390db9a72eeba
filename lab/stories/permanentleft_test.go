package stories_test

import (
	"testing"

	"github.com/solovip/solovip/lab/cluster"
)

// permanentAndOwn has two VIPs, and an instance whose address is the host's own.
const permanentAndOwn = `fencing {
    permanent_vips on
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {
        10.95.0.100/24
    }
    virtual_ipaddress_excluded {
        fd00:95::100/64
    }
}
vrrp_instance OWN {
    interface eth0
    virtual_router_id 52
    priority 255
    virtual_ipaddress {
        10.95.0.11/24
    }
}
`

// TestCleanUpFindsPermanentVIPs damages the run state of a killed daemon. The clean-up removes the VIPs, and leaves the host's address.
func TestCleanUpFindsPermanentVIPs(t *testing.T) {
	t.Parallel()
	n := cluster.NewNetwork(t, "10.95.0")
	h := n.Add("n1", 11)
	h.Write(cluster.ConfFile, permanentAndOwn, 0o644)
	h.StartNode()
	n.Await("the VIPs are on", func() bool { return h.Has("10.95.0.100") && h.Has("fd00:95::100") })
	h.Shell(`worker=$(cat run/control.lock); supervisor=$(awk '/^PPid/ { print $2 }' /proc/$worker/status)
		kill -STOP $supervisor; kill -KILL $worker $supervisor; echo x >run/claims.json`)
	n.Await("the clean-up succeeds", func() bool { return h.Solovip("node", "--clean-up", "-f", h.Path(cluster.ConfFile)).Code == 0 })
	for addr, want := range map[string]bool{"10.95.0.100": false, "fd00:95::100": false, h.Addr: true} {
		if got := h.Has(addr); got != want {
			t.Errorf("the host has %s: %v, want %v", addr, got, want)
		}
	}
}
