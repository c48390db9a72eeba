package stories_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/solovip/solovip/lab/cluster"
)

const simpleNode = `! Configuration File for keepalived
global_defs {
router_id simplehttp_%[1]s
}
vrrp_script check {
script "@DIR@/check.sh"
interval 1
}
vrrp_instance VI_1 {
state BACKUP
nopreempt
interface eth0
virtual_router_id 51
priority %[2]d
advert_int 1
authentication {
auth_type PASS
auth_pass 1111
}
virtual_ipaddress {
172.16.75.11
}
track_script {
check
}
}
`

// TestSimpleHTTPPair has two nodes with nopreempt and a check without weight. A node whose service dies loses the
// address, and takes nothing back when the service returns.
func TestSimpleHTTPPair(t *testing.T) {
	t.Parallel()
	t.Run("solovip", func(t *testing.T) { playSimpleHTTPPair(t, (*cluster.Host).StartNode) })
	t.Run("keepalived", func(t *testing.T) { playSimpleHTTPPair(t, (*cluster.Host).StartKeepalived) })
}

func playSimpleHTTPPair(t *testing.T, start func(*cluster.Host)) {
	t.Helper()
	t.Parallel()
	const vip = "172.16.75.11"
	lan := cluster.NewNetwork(t, "172.16.75")
	n1 := lan.Add("n1", 170)
	n2 := lan.Add("n2", 171)
	for h, priority := range map[*cluster.Host]int{n1: 100, n2: 70} {
		h.Write("check.sh", "#!/bin/sh\ntest -f @DIR@/alive\n", 0o755)
		h.Write(cluster.ConfFile, fmt.Sprintf(simpleNode, h.Name, priority), 0o644)
		h.Shell("touch alive")
	}
	start(n1)
	lan.Await("n1 is master", func() bool { return n1.Has(vip) })
	start(n2)
	n1.Shell("rm alive")
	lan.Await("n2 takes over when n1's service dies", func() bool { return n2.Has(vip) })
	lan.Await("n1 lets go", func() bool { return !n1.Has(vip) })
	n1.Shell("touch alive")
	lan.Never(8*time.Second, "n1 took the address back in spite of nopreempt", func() bool { return n1.Has(vip) })
	n2.Stop()
	lan.Await("n1 takes over when n2 is stopped", func() bool { return n1.Has(vip) })
}
