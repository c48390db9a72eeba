package stories_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
)

// slowToStop is a unit that notes when it begins and ends. It outlasts its VIP by more than a backup's wait for adverts.
const slowToStop = `[Unit]
DefaultDependencies=no
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'date +%%s%%N >>/srv/runs'
ExecStop=/bin/sh -c 'sleep 5; date +%%s%%N >>/srv/runs'
`

// A pair in mode veto gets a witness by init and join. The VIP is never on both nodes. Nor is the guarded service: the holder
// may join first only with may_overlap.
func TestVetoPairGetsAWitness(t *testing.T) {
	t.Parallel()
	type variant struct {
		first, second string
		dropsVRRP     bool
	}
	for _, v := range load.Variants(
		variant{"n2", "n1", true}, variant{"n1", "n2", true}, variant{"n1", "n2", false}, variant{"n2", "n1", false},
	) {
		t.Run(fmt.Sprintf("%s first and VRRP dropped %t", v.first, v.dropsVRRP), func(t *testing.T) {
			t.Parallel()
			mayOverlap := v.first == "n1"
			s := vetoSite(t, v.dropsVRRP, mayOverlap)
			s.addClient()
			token := tokenIn(s.must("w1", "init", "n1="+s.addr("n1"), "n2="+s.addr("n2")))
			if !mayOverlap {
				s.shell("n1", "solovip join --yes "+token+" 2>&1 | grep 'join n2 first'; test ! -e /etc/solovip/cluster.conf")
			}
			s.must(v.first, "join", "--yes", token)
			if !s.node(v.second).holds() {
				t.Errorf("%s does not hold between the joins", v.second)
			}
			s.must(v.second, "join", "--yes", token)
			for _, name := range siteNodes {
				s.shell(name, "nft add table ip wall; nft delete table ip wall")
			}
			s.awaitReady()
			if !mayOverlap {
				forbidOverlap(t, s.written("n1", "/srv/runs"), s.written("n2", "/srv/runs"))
			}

			s.shell("w1", "systemctl disable solovip-witness")
			s.shell("n2", "systemctl disable solovip-renew.timer")
			s.awaitWarning("n1", "solovip-witness.service is not enabled")
			s.awaitWarning("n1", "solovip-renew.timer is not enabled")
			if said := s.must("n1", "status"); !strings.Contains(said, "on n2: systemctl enable --now solovip-renew") {
				t.Errorf("the status lacks the remedy:\n%s", said)
			}
		})
	}
}

// awaitWarning waits until a node's status has a warning with the text.
func (s *bootedSite) awaitWarning(name, text string) {
	s.t.Helper()
	s.await(name+" warns: "+text, func() bool { return strings.Contains(fmt.Sprint(s.snapshot(name).Warnings), text) })
}

// vetoSite returns a pair in mode veto with a guard. n1 holds, and no unit is enabled.
func vetoSite(t *testing.T, dropsVRRP, mayOverlap bool) *bootedSite {
	t.Helper()
	s := bootSite(t, siteNet, siteVIP)
	for name := range siteOctets {
		s.shell(name, "dpkg --force-unsafe-io -i /srv/1.1.0.deb")
	}
	key := s.shell("n1", "solovip keygen -o /srv/key >/dev/null 2>&1; cat /srv/key")
	blocks := fmt.Sprintf("cluster main {\n node n1 %s\n node n2 %s\n key_file /etc/solovip/mesh.key\n}\n", s.addr("n1"), s.addr("n2")) +
		"guard slow {\n protects VI_1\n systemd slow\n}\n"
	if mayOverlap {
		blocks = strings.Replace(blocks, "systemd slow", "systemd slow\n may_overlap", 1)
	}
	for i, name := range siteNodes {
		s.put(name, "/etc/solovip/mesh.key", key+"\n")
		s.put(name, "/etc/solovip/solovip.conf", blocks+siteInstance("VI_1", 100, 150-50*i))
		s.put(name, "/etc/systemd/system/slow.service", slowToStop)
		if dropsVRRP {
			s.shell(name, "nft 'table ip wall { chain in { type filter hook input priority 0; ip protocol 112 drop; }; }'")
		}
		s.shell(name, "touch /srv/runs; systemctl start solovip")
	}
	s.await("n1 holds, and n2 would take over", func() bool {
		next := claimIn(s.snapshot("n1"), "VI_1").Next
		return s.node("n1").holds() && len(next) > 0 && next[0].Barred == ""
	})
	s.awaitWarning("n1", "solovip.service is not enabled")
	return s
}

// forbidOverlap fails the test if two records of slowToStop have runs at the same time.
func forbidOverlap(t *testing.T, one, other string) {
	t.Helper()
	const stillRuns = " 9" // sorts behind each time
	a := strings.Fields(one + stillRuns)
	b := strings.Fields(other + stillRuns)
	for i := 1; i < len(a); i += 2 {
		for k := 1; k < len(b); k += 2 {
			if a[i-1] < b[k] && b[k-1] < a[i] {
				t.Errorf("the service ran on both nodes: %v and %v", a[i-1:i+1], b[k-1:k+1])
			}
		}
	}
}
