package settings_test

import (
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/settings"
)

func TestAHealthURLOfAnotherNodeIsRefused(t *testing.T) {
	const text = "guard web {\nhealth http://10.0.0.1/\n}\ncluster c {\nnode a 10.0.0.1\nnode b 10.0.0.2\ninsecure on\n}\n" +
		"vrrp_instance V {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.3\n}\n}\n"
	cfg, _ := config.Load("/x.conf", config.Options{FS: fstest.MapFS{"x.conf": {Data: []byte(text)}}})
	for host, refused := range map[string]bool{"10.0.0.1": false, "10.0.0.2": true} {
		s, err := settings.New(cfg, []netip.Addr{netip.MustParseAddr(host)})
		if err != nil {
			t.Fatal(err)
		}
		err = s.Err()
		if (err != nil) != refused {
			t.Errorf("on %s: %v", host, err)
		}
		if err != nil && !strings.Contains(err.Error(), "x.conf:2") {
			t.Errorf("the error lacks the place: %v", err)
		}
	}
}
