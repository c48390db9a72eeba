package cluster

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"path/filepath"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/internal/testing/authority"
)

// Config is what a story chooses about its Cluster. In the texts, @DIR@ stands for the directory of each node.
type Config struct {
	Mode     arbiter.Mode // ModeLease, ModeQuorum or ModeVeto; in ModeVeto, W1 is no member
	Instance string       // more lines for vrrp_instance VI_1, such as a track_script
	Blocks   string       // more blocks for both nodes, such as a guard
	Quiet    bool         // for measurements: nobody watches for two holders, and the nodes write no debug log
}

const clusterBlock = `cluster edge {
    node n1 %s
    node n2 %s
    %s
    key_file %s
}
`

const witnessBlock = `witness {
    endpoints https://%s:2379
    ca_file %s
    cert_file %s
    cert_key_file %s
}
`

const instanceBlock = `
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priority %d
    virtual_ipaddress {
        ` + VIP + `/24
    }
    %s
}
`

// configure writes the configuration of each member.
func (c *Cluster) configure(cfg Config) {
	c.tb.Helper()
	if !cfg.Mode.Consults() {
		c.tb.Fatalf("a Cluster has the mode lease, quorum or veto: for %v, add hosts to a Network", cfg.Mode)
	}
	key := filepath.Join(c.Dir, "mesh.key")
	c.run(program(c.tb), "keygen", "-o", key)
	ca := authority.New(c.tb, c.tb.TempDir())
	membership := func(h *Host) string {
		if cfg.Mode == arbiter.ModeVeto {
			return fmt.Sprintf(clusterBlock, c.N1.Addr, c.N2.Addr, "", key)
		}
		text := fmt.Sprintf(clusterBlock, c.N1.Addr, c.N2.Addr, "witness w1 "+c.W1.Addr, key)
		if cfg.Mode == arbiter.ModeQuorum {
			return text
		}
		cert, certKey := ca.Issue(c.tb, h.Name, &x509.Certificate{
			Subject:     pkix.Name{CommonName: h.Name},
			IPAddresses: []net.IP{net.ParseIP(h.Addr)},
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		})
		return text + fmt.Sprintf(witnessBlock, c.W1.Addr, ca.File, cert, certKey)
	}
	c.W1.Write(ConfFile, membership(c.W1), 0o644)
	for node, priority := range map[*Host]int{c.N1: 150, c.N2: 100} {
		node.Write(ConfFile, membership(node)+cfg.Blocks+fmt.Sprintf(instanceBlock, priority, cfg.Instance), 0o644)
	}
}
