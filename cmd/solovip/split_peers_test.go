package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const drillConf = `vrrp_instance VI_1 {
    interface %s
    virtual_router_id 51
    use_vmac
    virtual_ipaddress {
        192.0.2.100/24
    }
}
cluster edge {
    node lb01 192.0.2.1
    node lb02 192.0.2.2
    insecure on
    %s
}
%s
`

// TestSplitFindsThePeer: what a drill matches, and what it warns of.
func TestSplitFindsThePeer(t *testing.T) {
	const (
		virtualMAC = "00:00:5e:00:01:33"
		witness    = "witness w1 198.51.100.3"
		etcd       = "witness {\nendpoints http://198.51.100.3:2379\n}"
		router     = "192.0.2.2 is behind a router"
	)
	for name, c := range map[string]struct{ ip, link, member, block, args, want, never string }{
		"its MAC":             {want: neighbourMAC, never: "stays open"},
		"the virtual MAC":     {want: virtualMAC},
		"a third node":        {member: "node lb03 192.0.2.3", want: "add a --peer for every other node", never: virtualMAC},
		"it is the router":    {ip: "route add default via 192.0.2.2", want: router, never: neighbourMAC},
		"proxy ARP":           {ip: "route add default via 192.0.2.254", want: router, never: "fe80::77"},
		"proxy without route": {member: "witness w1 192.0.2.254", want: router, never: neighbourMAC},
		"another table":       {ip: "route add ::/0 via fe80::77 dev eth0 table 7", want: router, never: neighbourMAC},
		"behind a router":     {ip: "route add default via 192.0.2.2", args: "ip --peer 198.51.100.2", never: neighbourMAC},
		"it is silent":        {args: "all --peer 192.0.2.9", want: "could not be resolved"},
		"another link":        {link: "eth1", want: "the path through eth1 stays open"},
		"another network":     {member: "mesh_network 10.8.0.0/24", want: "10.8.0.0/24 stays open"},
		"another group":       {block: "global_defs {\nvrrp_mcast_group4 224.0.0.81\n}", want: "224.0.0.81"},
		"mode veto":           {want: "in mode veto this cut can cause a real split brain"},
		"only adverts":        {args: "vrrp --peer lb02", never: "warning"},
		"no witness":          {args: "witness --peer lb02", want: "has no effect, because the configuration has no witness"},
		"mode quorum":         {member: witness, args: "witness --peer w1", want: "has no effect in mode quorum"},
		"the witness, too":    {member: witness, block: etcd, args: "vrrp,mesh,witness --peer lb02 --peer w1", never: "warning"},
		"only the witness":    {member: witness, block: etcd, args: "ip --peer w1", never: "224.0.0.18"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("SSH_CONNECTION", "")
			besideNeighbour(t, c.ip+"\n")
			dir := t.TempDir()
			file := filepath.Join(dir, "solovip.conf")
			if err := os.WriteFile(file, fmt.Appendf(nil, drillConf, cmp.Or(c.link, "eth0"), c.member, c.block), 0o600); err != nil {
				t.Fatal(err)
			}
			args := fmt.Sprintf("split --for 5s --dry-run -f %s --run-dir %s --block %s", file, dir, cmp.Or(c.args, "all --peer lb02"))
			code, rules, warnings := solovip(t, strings.Fields(args)...)
			out := rules + warnings
			hasWrong := c.never != "" && strings.Contains(out, c.never)
			if code != 0 || hasWrong || !strings.Contains(out, c.want) {
				t.Errorf("exit code %d; want %q, and never %q, in:\n%s", code, c.want, c.never, out)
			}
		})
	}
}
