package hostcheck_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/probes/hostcheck"
)

func TestConditionWithTheNodeNameIsReported(t *testing.T) {
	t.Parallel()
	const text = "cluster main {\nnode web-a 127.0.0.1\nnode web-b 192.0.2.2\ninsecure on\n}\n" +
		"vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\n@web-a priority 150\n}\n"
	for hostName, want := range map[string]bool{"lb01": true, "web-a": false} {
		files := fstest.MapFS{"a.conf": {Data: []byte(text)}}
		cfg, report := config.Load("/a.conf", config.Options{FS: files, ConfigID: hostName})
		hostcheck.WarnOfNodeNameCondition(cfg, report, hostName)
		if got := strings.Contains(fmt.Sprint(report.Warnings()), "@web-a does not match"); got != want {
			t.Errorf("on the host %s the findings are %v", hostName, report.Findings)
		}
	}
}
