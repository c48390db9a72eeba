package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/cmd/internal/provision"
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/needs"
)

// modeOf returns the mode of a test's file: all but a configuration are executable.
func modeOf(name string) os.FileMode {
	if filepath.Ext(name) == ".conf" {
		return 0o644
	}
	return 0o755
}

// putFile writes a file and returns its path.
func putFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "@DIR@", dir)), modeOf(name)); err != nil {
		t.Fatal(err)
	}
	return path
}

// instanceWith returns an instance with one address and more lines.
func instanceWith(name string, id int, address, more string) string {
	return fmt.Sprintf("vrrp_instance %s {\ninterface eth0\nvirtual_router_id %d\nvirtual_ipaddress {\n%s\n}\n%s\n}\n", name, id, address, more)
}

// moving returns notify lines that start and stop units.
func moving(t *testing.T, units string) string {
	t.Helper()
	script := putFile(t, t.TempDir(), "notify.sh", "#!/bin/sh\ncase $3 in\nMASTER) systemctl start "+units+" ;;\n*) systemctl stop "+units+" ;;\nesac\n")
	return "notify " + script + "\n"
}

// upgraded returns the configuration that config upgrade writes. join has to write the same guards, and the check has to
// accept them without a warning.
func upgraded(t *testing.T, old string) (*config.Config, string) {
	t.Helper()
	needs.Root(t) // scripts of another user get a warning
	dir := t.TempDir()
	old = putFile(t, dir, "keepalived.conf", old)
	_, text, errOut := solovip(t, "config", "upgrade", "--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", "--witness", "w1=10.0.0.13", old)
	file := putFile(t, dir, "solovip.conf", text)
	if code, out, _ := solovip(t, "config", "check", "--strict", "--node", "lb01", file); code != 0 {
		t.Fatalf("exit code %d:\n%s%s%s", code, out, text, errOut)
	}
	joined, err := provision.ProposeConfig(old)
	if _, guards, _ := strings.Cut(joined, "include cluster.conf\n"); err != nil || !strings.HasSuffix(text, guards) {
		t.Errorf("join writes other guards: %v\n%s", err, joined)
	}
	cfg, _ := config.Load(file, config.Options{})
	return cfg, text
}

// TestConfigUpgradeNamesGuards: a guard gets a valid name of its own, and its unit keeps its name and its times.
func TestConfigUpgradeNamesGuards(t *testing.T) {
	long := strings.Repeat("x", 70)
	cfg, text := upgraded(t, instanceWith("VI_1", 51, "10.0.0.100/24",
		moving(t, `--no-block postgresql@15-main postgresql-15-main.service web@a:80 app.target php8.2-fpm 'srv-a\x2db.mount' had `+long+"@1 "+long+"@2"))+
		"guard web-a-80 {\nprotects VI_1\nsystemd had\n}\n")
	var got []string
	for _, g := range cfg.Guards {
		got = append(got, g.Name+" "+g.Systemd)
	}
	if want := []string{
		"web-a-80 had.service", "postgresql-15-main postgresql@15-main.service", "postgresql-15-main-2 postgresql-15-main.service", "web-a-80-2 web@a:80.service",
		"app.target app.target", "php8.2-fpm php8.2-fpm.service", `srv-a-x2db.mount srv-a\x2db.mount`, long[:63] + " " + long + "@1.service", long[:61] + "-2 " + long + "@2.service",
	}; !slices.Equal(got, want) {
		t.Errorf("guards:\n%q, want\n%q", got, want)
	}
	if strings.Contains(text, "_timeout") {
		t.Errorf("it overrides the times of the units:\n%s", text)
	}
}

// TestConfigUpgradeOfADualStack: one guard covers the instances of both families.
func TestConfigUpgradeOfADualStack(t *testing.T) {
	const checks = "vrrp_script db {\nscript \"/bin/true postgres\"\n}\nvrrp_script uplink {\nscript /bin/true\nweight -20\n}\n"
	const tracks = "track_script {\ndb\nuplink\n}\n"
	const group = "vrrp_sync_group G {\ngroup {\nV4\nV6\n}\nsync_group_tracking_weight\n}\n"
	units := moving(t, "postgresql@15-main pgbouncer") + tracks
	four, six := instanceWith("V4", 51, "10.0.0.100/24", units), instanceWith("V6", 52, "fd00::100/64", units)
	for name, tt := range map[string]struct{ old, claim string }{
		"no group":          {four + six, "V4-dual"},
		"the other order":   {six + four, "V4-dual"},
		"a group":           {four + six + group, "G"},
		"the name is taken": {four + six + instanceWith("V4-dual", 53, "10.0.0.101/24", ""), "V4-dual-2"},
	} {
		cfg, text := upgraded(t, checks+tt.old)
		if len(cfg.Guards) != 2 || cfg.Guards[0].Protects != tt.claim || cfg.Guards[1].Protects != tt.claim ||
			len(cfg.SyncGroups) != 1 || cfg.SyncGroups[0].Name != tt.claim || !slices.Equal(cfg.SyncGroups[0].Instances, []string{"V4", "V6"}) {
			t.Errorf("%s: want two guards for the group %s of V4 and V6:\n%s", name, tt.claim, text)
		}
		for _, in := range cfg.Instances[:2] {
			if got := in.TrackScripts; len(got) != 1 || got[0].Name != "uplink" || got[0].Weight != -20 {
				t.Errorf("%s: %s tracks %+v, want uplink with its weight", name, in.Name, got)
			}
		}
	}
	cfg, text := upgraded(t, checks+four+instanceWith("other", 52, "10.0.0.101/24", units))
	if len(cfg.SyncGroups)+len(cfg.Guards) > 0 || !strings.Contains(text, "into one vrrp_sync_group") {
		t.Errorf("instances of one family may be meant for different nodes:\n%s", text)
	}
}

// TestCheckOfAScriptThatStopsKeepalived: the warning names the command, where it is, and what to write instead.
func TestCheckOfAScriptThatStopsKeepalived(t *testing.T) {
	dir := t.TempDir()
	putFile(t, dir, "check.sh", "#!/bin/sh\n# killall keepalived\npidof nginx || systemctl stop keepalived\n")
	putFile(t, dir, "bare", "service keepalived stop\n")
	putFile(t, dir, "good.sh", "#!/bin/sh\npidof nginx || exit 1 # not: killall keepalived\n")
	const tracked = "track_script {\nchk\n}"
	for _, tt := range []struct{ script, tracks, want string }{
		{"@DIR@/check.sh", tracked, "check.sh:3: systemctl stop keepalived"},
		{"@DIR@/check.sh", "track_script {\nchk weight -2\n}", "without a weight"},
		{"/bin/sh @DIR@/bare", tracked, "bare:1: service keepalived stop"},
		{"/bin/sh -c '@DIR@/check.sh; exit 0'", tracked, "check.sh:3: "},
		{"/bin/sh -c 'mysqladmin -psecret ping || pkill keepalived'", tracked, "(pkill keepalived)"},
		{"/not/here/killall keepalived", tracked, "(killall keepalived)"},
		{"@DIR@/good.sh /dev/zero", tracked, ""},
		{"@DIR@/check.sh", "", ""},
	} {
		file := putFile(t, dir, "x.conf", "vrrp_script chk {\nscript \""+tt.script+"\"\n}\n"+instanceWith("VI_1", 51, "10.0.0.100/24", tt.tracks))
		_, out, _ := solovip(t, "config", "check", file)
		warned := strings.Contains(out, `x.conf:2:8: warning: vrrp_script "chk" releases the VIP`) && strings.Contains(out,
			"replace that command with exit 1")
		if warned != (tt.want != "") || !strings.Contains(out, tt.want) || strings.Contains(out, "secret") {
			t.Errorf("%s: want %q, got\n%s", tt.script, tt.want, out)
		}
	}
}
