package config

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	platformsFile = "vrrp_instance V {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.100\n}\n}\n"
	clusterBlock  = "cluster c {\nnode a 10.0.0.1\nnode b 10.0.0.2\nnode c 10.0.0.3\ninsecure on\n}\n"
)

func TestOwnBlocksBesideAPlatformsFile(t *testing.T) {
	for name, c := range map[string]struct {
		own     map[string]string
		cluster bool
		finding string // of the last one
	}{
		"none": {nil, false, ""},
		"as join writes": {
			map[string]string{"cluster.conf": clusterBlock, "solovip.conf": "include /k.conf\ninclude cluster.conf\n"},
			true, "",
		},
		"a backup": {map[string]string{"cluster.conf.bak": clusterBlock}, false, ""},
		"with an instance": {
			map[string]string{"a.conf": clusterBlock + platformsFile},
			true,
			"ignores keepalived's blocks in it: /own/a.conf",
		},
		"a misspelled name": {map[string]string{"a.conf": strings.Replace(clusterBlock, "cluster", "clustr", 1)}, true, `unknown keyword "clustr"`},
	} {
		t.Run(name, func(t *testing.T) {
			opt, files := testOptions(), fstest.MapFS{"k.conf": {Data: []byte(platformsFile)}}
			for name, text := range c.own {
				files["own/"+name] = &fstest.MapFile{Data: []byte(text)}
			}
			opt.FS, opt.Keepalived = files, &Keepalived{Own: "/own"}
			cfg, report := Load("k.conf", opt)
			if len(cfg.Instances) != 1 || cfg.Cluster != nil != c.cluster || cfg.Process.Permanent == c.cluster {
				t.Errorf("%d instances, cluster %v, permanent %v", len(cfg.Instances), cfg.Cluster, cfg.Process.Permanent)
			}
			if got := fmt.Sprint(report.Findings); !strings.Contains(got, c.finding) || c.finding == "" && strings.Contains(got, "/own/a") || report.HasErrors() != strings.Contains(c.finding, "unknown") {
				t.Errorf("got %s", got)
			}
		})
	}
}

func TestWhatIsNoConfigurationGetsAShortAnswer(t *testing.T) {
	for name, text := range map[string]string{
		"unknown words": platformsFile + "~SEQ(I,1,20000) word$I x\n",
		"errors":        platformsFile + "~SEQ(I,1,2000) vrrp_instance V$I {}\n",
		"a long line":   strings.Repeat("a", 4<<20),
	} {
		cfg, _, out := check(t, text)
		if cfg.Start() == nil || strings.Count(out, "\n") > 1000 || len(out) > 100_000 {
			t.Errorf("%s: the start gives %v, and the answer has %d bytes", name, cfg.Start(), len(out))
		}
	}
}

func TestACommentIsNoPartOfAFinding(t *testing.T) {
	_, _, out := check(t, strings.Replace(platformsFile, "interface", "authentication {\nauth_type PASS\nauth_pass longerthanthat # only 8 count\n}\ninterface", 1))
	if !strings.Contains(out, "longer than 8 characters") || strings.Contains(out, "count") {
		t.Error(out)
	}
}

func TestLongPrefixOfVirtualInterfaces(t *testing.T) {
	cfg, _, out := check(t, "global_defs {\nvmac_prefix addr_link\n}\n"+strings.Replace(platformsFile, "interface", "use_vmac\ninterface", 1))
	if got := cfg.Instances[0].Links[0].Name; got != "addr_link.5" || out != "" {
		t.Error(got, out)
	}
}
