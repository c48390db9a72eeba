package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/needs"
)

// nginxPair is a typical configuration of two hosts with nginx: notify scripts run it where the address is, but a
// check needs it everywhere.
const nginxPair = `vrrp_script chk_nginx {
    script "@DIR@/check.sh"
    interval 2
}
vrrp_script chk_gateway {
    script "/bin/true 10.0.0.1"
}
vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    unicast_src_ip 10.0.0.11
    unicast_peer {
        10.0.0.12
    }
    virtual_ipaddress {
        10.0.0.100/24
    }
    track_script {
        chk_nginx
        chk_gateway
    }
    notify_master "@DIR@/notify.sh master"
    notify_backup "@DIR@/notify.sh backup"
}
`

// TestConfigUpgrade: the result for a keepalived.conf passes the check on each node without changes. nginx has a
// guard, and the check no longer keeps the standby in FAULT.
func TestConfigUpgrade(t *testing.T) {
	needs.Root(t) // scripts of another user get a warning
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "@DIR@", dir)), modeOf(name)); err != nil {
			t.Fatal(err)
		}
		return path
	}
	old := write("keepalived.conf", nginxPair)
	write("check.sh", "#!/bin/sh\n# of nginx\npidof nginx || { killall keepalived; exit 1; }\n")
	write("notify.sh", "#!/bin/sh\ncase $1 in\nmaster) systemctl start nginx ;;\n*) systemctl stop nginx ;;\nesac\n")
	for _, tt := range []struct {
		name string
		args []string
		want []string
	}{
		{"two nodes", []string{"--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12"}, []string{"node lb02 10.0.0.12", "--witness NAME=ADDRESS"}},
		{"with a witness", []string{"--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", "--witness", "w1=10.0.0.13"}, []string{"witness w1 10.0.0.13", "https://10.0.0.13:2379"}},
		{
			"by majority",
			[]string{"--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", "--witness", "w1=10.0.0.13", "--quorum"},
			[]string{"witness w1 10.0.0.13", "put only the cluster block into its solovip.conf"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			code, text, errOut := solovip(t, append(append([]string{"config", "upgrade"}, tt.args...), old)...)
			if code != 0 {
				t.Fatalf("exit code %d: %s", code, errOut)
			}
			for _, want := range append(tt.want, "include "+old, "systemctl disable nginx",
				"chk_nginx (keepalived.conf:2:12) fails on every node where nginx is stopped",
				"no backup could ever take over", "notify.sh:3: systemctl start nginx\n", "notify.sh:4: systemctl stop nginx\n") {
				if !strings.Contains(text, want) {
					t.Errorf("it does not say %q:\n%s", want, text)
				}
			}
			file := write("solovip.conf", text)
			for _, node := range []string{"lb01", "lb02"} {
				if code, out, _ := solovip(t, "config", "check", "--strict", "--node", node, file); code != 0 {
					t.Errorf("%s: exit code %d:\n%s", node, code, out)
				}
			}
			cfg, _ := config.Load(file, config.Options{})
			if len(cfg.Guards) != 1 || cfg.Guards[0].Systemd != "nginx.service" || cfg.Guards[0].Protects != "VI_1" {
				t.Errorf("guards: %+v", cfg.Guards)
			}
			if tracks := cfg.Instances[0].TrackScripts; len(tracks) != 1 || tracks[0].Name != "chk_gateway" {
				t.Errorf("it tracks %+v, want chk_gateway alone", tracks)
			}
		})
	}
	if code, _, errOut := solovip(t, "config", "upgrade", write("multicast.conf", strings.Replace(nginxPair, "10.0.0.12\n", "\n", 1))); code != exitUsage || !strings.Contains(errOut, "--node lb02=10.0.0.12") {
		t.Errorf("of a file that names no peer: exit code %d, %s", code, errOut)
	}
}

// TestConfigUpgradeWithoutThePrograms: the result is for all hosts. If a check were left in because its program is
// missing on this host, it would fail on each standby where the program is installed.
func TestConfigUpgradeWithoutThePrograms(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "keepalived.conf")
	text := strings.ReplaceAll(strings.Replace(nginxPair, "@DIR@/check.sh", "/usr/bin/missing-killall -0 nginx", 1), "@DIR@", dir)
	for path, text := range map[string]string{file: text, filepath.Join(dir, "notify.sh"): "#!/bin/sh\ncase $1 in\nmaster) systemctl start nginx ;;\n*) systemctl stop nginx ;;\nesac\n"} {
		if err := os.WriteFile(path, []byte(text), modeOf(path)); err != nil {
			t.Fatal(err)
		}
	}
	code, out, errOut := solovip(t, "config", "upgrade", "--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", file)
	if code != 0 || !strings.Contains(out, `replaces "chk_nginx"`) && !strings.Contains(out, "replaces chk_nginx") {
		t.Errorf("exit code %d, %s\n%s", code, errOut, out)
	}
	if !strings.Contains(out, "cannot be read here") || !strings.Contains(out, "#   /usr/bin/missing-killall\n") {
		t.Errorf("it does not say which scripts it has not seen:\n%s", out)
	}
	if !strings.Contains(out, "systemctl disable --now keepalived") {
		t.Errorf("it leaves keepalived to the next upgrade of its package:\n%s", out)
	}
}

// TestConfigUpgradeOfAWeight: a check with a weight keeps no standby out, and the text does not claim that it does. A
// notify line that only starts the service can go as a whole.
func TestConfigUpgradeOfAWeight(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "keepalived.conf")
	text := strings.NewReplacer("@DIR@/check.sh\"", "/usr/bin/killall -0 nginx\"\n    weight -2",
		"@DIR@/notify.sh master", "/usr/bin/systemctl start nginx", "@DIR@/notify.sh backup", "/usr/bin/systemctl stop nginx").Replace(nginxPair)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, out, errOut := solovip(t, "config", "upgrade", "--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", file)
	for _, want := range []string{"changes the priority of each backup by 2", "replaces chk_nginx", "    may_overlap\n", "notify_master /usr/bin/systemctl start nginx (the whole line)"} {
		if !strings.Contains(out, want) {
			t.Errorf("it does not say %q:\n%s%s", want, out, errOut)
		}
	}
	if strings.Contains(out, "no backup could ever take over") {
		t.Errorf("it says that a weight keeps the standby out:\n%s", out)
	}
}

// TestConfigUpgradeWithoutUnits: a service that another program than systemd runs gets a guard with that program's commands.
func TestConfigUpgradeWithoutUnits(t *testing.T) {
	for _, tt := range []struct{ master, backup, name, start, stop, status string }{
		{"docker start web", "docker stop web", "web", "docker start web", "docker stop -t 5 web", "/bin/sh -c ids=$(docker ps -q -f name=^web$) || exit 4; case $ids in ?*) exit 0;; esac; exit 1"},
		{
			"docker compose -f /srv/app/compose.yml up -d", "docker compose -f /srv/app/compose.yml down", "app",
			"docker compose -f /srv/app/compose.yml up -d", "docker compose -f /srv/app/compose.yml stop -t 5",
			"/bin/sh -c ids=$(docker compose -f /srv/app/compose.yml ps -q --status running) || exit 4; case $ids in ?*) exit 0;; esac; exit 1",
		},
		{"supervisorctl start app:web", "supervisorctl stop app:web", "app-web", "supervisorctl start app:web", "supervisorctl stop app:web", "supervisorctl status app:web"},
	} {
		file := filepath.Join(t.TempDir(), "keepalived.conf")
		text := strings.NewReplacer("@DIR@/check.sh", "/usr/bin/curl -f http://localhost/", "@DIR@/notify.sh master", tt.master, "@DIR@/notify.sh backup", tt.backup).Replace(nginxPair)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, errOut := solovip(t, "config", "upgrade", "--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", file)
		if code != 0 {
			t.Fatal(errOut)
		}
		if err := os.WriteFile(file+".new", []byte(out), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, report := config.Load(file+".new", config.Options{Program: func(string, string) error { return nil }})
		if len(report.Findings) > 0 || len(cfg.Guards) != 1 {
			t.Fatalf("%s: %v, guards: %+v\n%s", tt.name, report.Findings, cfg.Guards, out)
		}
		g := cfg.Guards[0]
		if g.MayOverlap {
			t.Errorf("%s may overlap, though it is not known to be a proxy", tt.name)
		}
		got := []string{g.Name, strings.Join(g.Start.Args, " "), strings.Join(g.StopCmd.Args, " "), strings.Join(g.Status.Args, " ")}
		if want := []string{tt.name, tt.start, tt.stop, tt.status}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		if tracks := cfg.Instances[0].TrackScripts; len(tracks) != 1 {
			t.Errorf("%s: it tracks %+v, want chk_gateway alone", tt.name, tracks)
		}
	}
}

// TestConfigUpgradeMissesNoService: a service that a notify script stops gets a guard, or a comment that names the line.
func TestConfigUpgradeMissesNoService(t *testing.T) {
	branches := func(start, stop string) string {
		return "case $1 in\nmaster) " + start + " ;;\nstop|backup) " + stop + " ;;\nesac\n"
	}
	const sh = "#!/bin/sh\n"
	for name, tt := range map[string]struct {
		script  string
		guards  []string
		unclear string
	}{
		"quotes":           {sh + branches(`systemctl start "nginx"`, `systemctl stop 'nginx'`), []string{"nginx"}, ""},
		"no first line":    {branches("systemctl start nginx", "systemctl stop nginx"), []string{"nginx"}, ""},
		"a variable":       {sh + "S=nginx\n" + branches("systemctl start $S", `systemctl stop "${S}.service"`), []string{"nginx"}, ""},
		"a loop":           {sh + "ALL=\"nginx php\"\nfor s in $ALL; do\n" + branches("service $s start", "service $s stop") + "done\n", []string{"nginx", "php"}, ""},
		"no service":       {sh + branches(`logger "time to stop it"`, "ip link set eth1 down; killall -HUP nginx"), nil, ""},
		"its own program":  {sh + branches("/usr/sbin/nginx", "/usr/sbin/nginx -s stop"), nil, "notify.sh:4: /usr/sbin/nginx ...\n"},
		"a signal":         {sh + branches("systemctl start nginx", "pkill nginx"), nil, "notify.sh:4: pkill ...\n"},
		"an unknown start": {sh + branches("/usr/sbin/nginx", "systemctl stop nginx"), nil, "notify.sh:4: systemctl stop nginx\n"},
		"a part of a name": {sh + branches("systemctl start vpn@$2", "systemctl stop vpn@$2"), nil, "notify.sh:4: systemctl ...\n"},
		"two values":       {sh + "S=a\nS=b\n" + branches("systemctl start $S", "systemctl stop $S"), nil, "notify.sh:6: systemctl ...\n"},
		"an unknown verb":  {sh + branches("do=start", "do=stop") + "systemctl $do nginx\n", nil, "notify.sh:6: systemctl ...\n"},
	} {
		dir := t.TempDir()
		for file, text := range map[string]string{"x.conf": strings.ReplaceAll(nginxPair, "@DIR@", dir), "notify.sh": tt.script} {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(text), modeOf(file)); err != nil {
				t.Fatal(err)
			}
		}
		_, out, errOut := solovip(t, "config", "upgrade", "--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", filepath.Join(dir, "x.conf"))
		var guards []string
		for line := range strings.Lines(out) {
			if name, ok := strings.CutPrefix(line, "guard "); ok {
				guards = append(guards, strings.TrimSuffix(name, " {\n"))
			}
		}
		_, unclear, _ := strings.Cut(out, "may stop a service")
		if !slices.Equal(guards, tt.guards) || !strings.Contains(unclear, tt.unclear) || tt.unclear == "" && unclear != "" {
			t.Errorf("%s: want guards %q and the comment %q, got\n%s%s", name, tt.guards, tt.unclear, out, errOut)
		}
	}
}

// TestConfigUpgradeOfASharedCheck: another instance tracks the check, too. Without a sync group it would stay where the guard has
// stopped the service.
func TestConfigUpgradeOfASharedCheck(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keepalived.conf")
	text := strings.NewReplacer("@DIR@/check.sh", "/usr/bin/killall -0 nginx",
		"@DIR@/notify.sh master", "/usr/bin/systemctl start nginx", "@DIR@/notify.sh backup", "/usr/bin/systemctl stop nginx").Replace(nginxPair)
	text += "vrrp_instance VI_6 {\ninterface eth0\nvirtual_router_id 66\nvirtual_ipaddress {\nfd00::6\n}\ntrack_script {\nchk_nginx\n}\n}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, out, errOut := solovip(t, "config", "upgrade", "--node", "lb01=10.0.0.11", "--node", "lb02=10.0.0.12", file)
	if !strings.Contains(out, "chk_nginx is also tracked by VI_6") || !strings.Contains(out, "one vrrp_sync_group") {
		t.Errorf("%s%s", out, errOut)
	}
}
