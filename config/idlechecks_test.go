package config

import (
	"strings"
	"testing"
)

const webCheck = "vrrp_script web {\nscript /bin/true\nweight 2\nfollows_leader\n}\n"

func instanceWithLines(lines string) string {
	return "vrrp_instance V {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.3\n}\n" + lines + "}\n"
}

// advisoryCluster returns a block as `solovip join` writes it, to which an operator has added the keyword.
func advisoryCluster(names string) string {
	block := Keep([]byte("cluster c {\nnode node1 10.0.0.1\nnode node2 10.0.0.2\nkey_file /k\n}\n"))
	return strings.Replace(string(block), "}", "advisory_checks "+names+"\n}", 1)
}

func TestDroppedChecksAreListed(t *testing.T) {
	const tracks = "track_script {\nweb\n}\n"
	for name, tt := range map[string]struct {
		text string
		want dropCode
	}{
		"no such script":  {instanceWithLines(tracks), dropUndefined},
		"no such process": {instanceWithLines("track_process {\nweb\n}\n"), dropUndefined},
		"defined below":   {instanceWithLines(tracks) + webCheck, dropLate},
		"no program":      {"vrrp_script web {\nscript /absent\n}\n" + instanceWithLines(tracks), dropDisabled},
		"an owner":        {webCheck + instanceWithLines("priority 255\n"+tracks), dropWeighted},
		"a wrong option":  {webCheck + instanceWithLines("track_script {\nweb wieght 3\n}\n"), dropUnread},
		"a mistyped list": {webCheck + instanceWithLines("track_scripts {\nweb\n}\n"), dropUnread},
		"a list outside":  {webCheck + instanceWithLines("") + tracks, dropUnread},
	} {
		t.Run(name, func(t *testing.T) {
			why, _ := tt.want.inWords()
			got := load(t, tt.text).IdleChecks
			if len(got) != 1 || got[0].Name != "web" || got[0].Why != why || got[0].Pos.IsZero() {
				t.Errorf("got %v, want that web %s", got, why)
			}
			if cfg := load(t, advisoryCluster("web")+tt.text); len(cfg.IdleChecks) > 0 || !cfg.Cluster.Kept {
				t.Errorf("with advisory_checks: %v; the block is kept: %t", cfg.IdleChecks, cfg.Cluster.Kept)
			}
		})
	}
	if got := load(t, webCheck+instanceWithLines(tracks)).IdleChecks; len(got) > 0 {
		t.Errorf("a sound file has %v", got)
	}
}

func TestAdvisoryNameThatMatchesNothing(t *testing.T) {
	opt := testOptions()
	opt.FS = oneFile(advisoryCluster("web webb") + webCheck + instanceWithLines("track_script {\nweb\n}\n"))
	_, report := Load("x.conf", opt)
	var remedies []string
	for _, f := range report.Findings {
		if f.Pos.Line >= 6 {
			remedies = append(remedies, f.Remedy)
		}
	}
	if report.HasErrors() || strings.Join(remedies, "; ") != `did you mean "web"?` {
		t.Errorf("the findings are %v", report.Findings)
	}
}
