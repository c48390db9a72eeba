package stories_test

import (
	"regexp"
	"strings"
	"testing"
)

// A check gives the VIP up by stopping keepalived, and its weight is too small to move it. join refuses. After its remedy the pair
// joins by the same token, and a failed check moves the VIP.
func TestPackageJoinKeepsTheFailoverOfACheck(t *testing.T) {
	t.Parallel()
	const (
		conf  = "/etc/keepalived/keepalived.conf"
		check = "/etc/keepalived/web.sh"
		block = "vrrp_script web {\n script " + check + "\n timeout 10\n weight 2\n}\n"
	)
	s := bootSite(t, siteNet, siteVIP)
	for name := range siteOctets {
		s.shell(name, "dpkg --force-unsafe-io -i /srv/1.1.0.deb")
	}
	for name, priority := range map[string]int{"n1": 150, "n2": 100} {
		s.put(name, check, "#!/bin/sh\ntest ! -e /srv/dead || systemctl stop keepalived\n")
		s.put(name, conf, block+strings.Replace(siteInstance("VI_1", 100, priority), "{", "{\n track_script {\n web\n }", 1))
		s.shell(name, "chmod +x "+check+"; systemctl start keepalived")
	}
	s.await("keepalived holds on n1", func() bool { return s.node("n1").holds() && !s.node("n2").holds() })
	created := s.must("w1", "init", "n1="+s.addr("n1"), "n2="+s.addr("n2"))
	token := regexp.MustCompile(`solovip join (\S+)`).FindStringSubmatch(created)[1]

	for _, name := range []string{"n2", "n1"} {
		s.shell(name, "cp -a /etc/solovip /srv/before")
		said, err := s.node(name).solovip("join", "--yes", token)
		namesLines := strings.Contains(said, check+":2") && strings.Contains(said, "keepalived.conf:1:")
		if err == nil || !namesLines {
			t.Fatalf("join on %s does not refuse with the lines to change: %v: %s", name, err, said)
		}
		s.shell(name, "diff -r /etc/solovip /srv/before && systemctl is-active keepalived")
		s.shell(name, "sed -i 's/systemctl stop keepalived/exit 1/; /weight/d' "+check+" "+conf)
		s.must(name, "join", "--yes", token)
	}
	s.awaitHolder("n1")
	s.shell("n1", "touch /srv/dead")
	s.awaitHolder("n2")
}
