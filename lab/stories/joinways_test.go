package stories_test

import (
	"regexp"
	"strings"
	"testing"
)

// Both keepaliveds hold the VIP, another program has the mesh port, and one node has a solovip.conf that lacks a VIP. Each refusal names
// the way forward.
func TestJoinFindsAWay(t *testing.T) {
	t.Parallel()
	s := bootSite(t, siteNet, siteVIP)
	for name := range siteOctets {
		s.shell(name, "dpkg --force-unsafe-io -i /srv/1.1.0.deb")
	}
	for name, priority := range map[string]int{"n1": 150, "n2": 100} {
		s.put(name, "/etc/keepalived/keepalived.conf", siteInstance("VI_1", 100, priority)+siteInstance("VI_2", 101, priority))
		s.put(name, "/etc/nginx/sites-enabled/default", "server { listen 7946; return 444; }")
		s.shell(name, "nft 'table ip wall { chain in { type filter hook input priority 0; ip protocol 112 drop; }; }'; systemctl start nginx keepalived")
	}
	s.await("both hold", func() bool { return s.node("n1").holds() && s.node("n2").holds() })
	create := func(flags ...string) (token string) {
		said := s.must("w1", append(append([]string{"init"}, flags...), "n1="+s.addr("n1"), "n2="+s.addr("n2"))...)
		return regexp.MustCompile(`solovip join (\S+)`).FindStringSubmatch(said)[1]
	}
	refuses := func(token, remedy string) {
		t.Helper()
		if said, err := s.node("n2").solovip("join", "--yes", token); err == nil || !strings.Contains(said, remedy) {
			t.Fatalf("join does not say %q: %v: %s", remedy, err, said)
		}
	}
	refuses(create(), "--mesh-port 7948")
	s.shell("w1", "rm /etc/solovip/solovip.conf")
	token := create("--mesh-port", "7948")
	s.put("n2", "/etc/solovip/solovip.conf", siteInstance("VI_1", 100, 100))
	refuses(token, "keepalived serves "+siteNet+".101")
	s.shell("n2", "rm /etc/solovip/solovip.conf")
	s.must("n2", "join", "--yes", token)
	s.must("n1", "join", "--yes", token)
	s.await("one holds", func() bool { return s.node("n1").holds() != s.node("n2").holds() })
}
