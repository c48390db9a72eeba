package config_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
)

const namesInterfaces = `global_defs {
 default_interface NAME
 lvs_sync_daemon NAME inst VI_1
}
static_ipaddress {
 10.1.0.1/24
 10.2.0.1/24 dev NAME
}
vrrp_instance VI_1 {
 interface NAME
 virtual_router_id 1
 dont_track_primary
 use_vmac
 track_interface {
  NAME weight -2
 }
 virtual_ipaddress {
  10.0.0.1/24 dev NAME
 }
 virtual_routes {
  10.3.0.0/24 dev NAME
 }
 virtual_rules {
  iif NAME oif NAME table 7 preference 7
 }
}
virtual_server 10.0.0.1 80 {
 protocol TCP
 real_server 10.0.0.2 80 {
  TCP_CHECK {
   bind_if NAME
  }
 }
}
`

// TestAltnames: wherever a file names an interface, an altname gives the settings that the name gives.
func TestAltnames(t *testing.T) {
	const name, long = "name-of-15-char", "altname-of-more-than-15-characters"
	cfg, report := config.Load("/a.conf", config.Options{
		FS:            fstest.MapFS{"a.conf": {Data: []byte(strings.ReplaceAll(namesInterfaces, "NAME", long))}},
		InterfaceName: strings.NewReplacer(long, name).Replace,
	})
	text, err := json.Marshal(cfg)
	if err != nil || report.HasErrors() {
		t.Fatal(err, report)
	}
	in := cfg.Instances[0]
	if strings.Contains(string(text), long) || in.Interface != name || in.Links[0].Base != name || in.Addresses[0].Interface != in.Links[0].Name || cfg.Global.DefaultIface != name {
		t.Errorf("the settings are %s", text)
	}
}
