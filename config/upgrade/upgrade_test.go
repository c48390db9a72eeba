package upgrade

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
)

// A script without a weight keeps the VIP off a replica. A health URL in its place would not.
func TestAScriptThatMakesARequestStaysAScript(t *testing.T) {
	const old = "vrrp_script leader {\nscript \"/usr/bin/curl -sf http://127.0.0.1:8008/primary\"\n}\n" +
		"vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nunicast_src_ip 10.0.0.11\n" +
		"virtual_ipaddress {\n10.0.0.100\n}\ntrack_script {\nleader\n}\n}\n"
	cfg, _ := config.Load("/old.conf", config.Options{
		FS:      fstest.MapFS{"old.conf": {Data: []byte(old)}},
		Program: func(string, string) error { return nil },
		Safe:    func([]string) error { return nil },
	})
	noFile := func(string) ([]byte, error) { return nil, fs.ErrNotExist }
	text, err := Write(cfg, Options{File: "/old.conf", Include: "/cluster.conf", ReadFile: noFile})
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(text, "health") {
		t.Errorf("the new file has a health line:\n%s", text)
	}
}
