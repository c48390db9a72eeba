package config

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestOneErrorDoesNotStopTheRest: with an error in keepalived's own blocks a node starts. What the error concerns yields
// to every other node, what cannot run is left out, and the rest is as without the error.
func TestOneErrorDoesNotStopTheRest(t *testing.T) {
	const (
		sound  = "vrrp_instance Sound {\ninterface eth0\nvirtual_router_id 5\npriority 150\nvirtual_ipaddress {\n10.0.0.5\n}\n}\n"
		script = "vrrp_script s {\nscript /bin/true\nweight 20\n}\n"
		broken = "vrrp_instance Broken {\nstate MASTER\ninterface eth0\nvirtual_router_id 6\npriority 150\nvirtual_ipaddress {\n10.0.0.6\n10.0.0.300\n}\ntrack_script {\ns\n}\n}\n"
		third  = "vrrp_instance Third {\ninterface eth0\nvirtual_router_id 7\nvirtual_ipaddress {\n10.0.0.7\n}\n}\n"
		mesh   = "cluster c {\nnode a 10.0.0.5\nnode b 10.0.0.12\nnode d 10.0.0.13\ninsecure on\n}\n"
	)
	for name, tt := range map[string]struct {
		text string
		want string // each instance with "-" if it yields; "refused"
	}{
		"an address":                     {script + broken + sound, "Broken- Sound"},
		"a missing number":               {strings.Replace(broken, "virtual_router_id 6\n", "", 1) + sound, "Sound"},
		"the loopback interface":         {strings.Replace(broken, "eth0", "lo", 1) + sound, "Sound"},
		"a number that is taken":         {sound + strings.Replace(broken, "id 6", "id 5", 1), "Sound"},
		"a group":                        {broken + sound + "vrrp_sync_group G {\ngroup {\nBroken\nSound\n}\n}\n", "Broken- Sound-"},
		"outside of the instances":       {sound + "virtual_ipaddress {\n10.0.0.9\n}\n", "Sound-"},
		"a virtual server":               {sound + "virtual_server 10.0.0.300 80 {\nprotocol TCP\nreal_server 10.0.0.7 80 {\n}\n}\n", "Sound"},
		"nothing is left":                {strings.Replace(broken, "virtual_router_id 6\n", "", 1), "refused"},
		"one of solovip's blocks":        {sound + "fencing {\ngate maybe\n}\n", "refused"},
		"the address of a member":        {sound + mesh, "refused"},
		"a static VIP in a cluster":      {sound + strings.Replace(mesh, "10.0.0.5", "10.0.0.11", 1) + "static_ipaddress {\n10.0.0.5 dev eth0\n}\n", "refused"},
		"a misspelled cluster":           {broken + strings.Replace(mesh, "cluster", "clustre", 1), "refused"},
		"a cluster in an instance":       {strings.TrimSuffix(broken, "}\n") + mesh + "}\n" + sound, "refused"},
		"no } before the cluster":        {strings.TrimSuffix(broken, "}\n") + mesh + sound, "refused"},
		"a group named like an instance": {sound + strings.Replace(broken, "10.0.0.300\n", "", 1) + third + "vrrp_sync_group Sound {\ngroup {\nBroken\nThird\n}\n}\n", "Broken- Sound- Third-"},
		"a missing }":                    {strings.Replace(strings.Replace(broken, "10.0.0.300\n", "", 1), "virtual_ipaddress", "authentication {\nauth_type PASS\nauth_pass x\nvirtual_ipaddress", 1) + sound, "Broken- Sound"},
		"a brace behind an address":      {strings.Replace(broken, "10.0.0.300\n", "10.0.0.8 {\n}\n", 1) + sound, "Broken- Sound"},
		"the last } is missing":          {sound + strings.TrimSuffix(broken, "}\n"), "Broken- Sound"},
		"a byte order mark":              {"\ufeff" + sound, "Sound-"},
		"a definition":                   {"$VIP=10.0.0.300\n" + strings.Replace(broken, "10.0.0.300", "$VIP", 1) + sound, "Broken- Sound"},
	} {
		cfg, report, out := check(t, tt.text)
		var got []string
		for _, in := range cfg.Instances {
			mark := ""
			if in.Doubt != "" {
				mark = "-"
			}
			if yields := in.Priority == 1 && in.State == "BACKUP" && len(in.TrackScripts) == 0; yields != (mark != "") {
				t.Errorf("%s: %+v", name, in)
			}
			got = append(got, in.Name+mark)
		}
		slices.Sort(got)
		if cfg.Start() != nil {
			got = []string{"refused"}
		}
		if strings.Join(got, " ") != tt.want || !report.HasErrors() || cfg.Whole() == nil {
			t.Errorf("%s: %q, want %q; it must not replace another configuration: %v\n%s", name, got, tt.want, cfg.Whole(), out)
		}
	}
}

// TestClusterBlockIsMissing: a node whose cluster block may be lost must not start as one without a cluster.
func TestClusterBlockIsMissing(t *testing.T) {
	instance := "vrrp_instance A {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.1\n}\n}\n"
	for text, starts := range map[string]bool{
		"include cluster.conf\n":              false,
		"include /etc/solovip/cluster.conf\n": false,
		"include more.conf\n":                 true, // keepalived goes on, too; see Config.Missing
		"cluster\nlab {\n}\n":                 false,
	} {
		opt := testOptions()
		opt.FS = fstest.MapFS{"x.conf": {Data: []byte(text + instance)}}
		cfg, report := Load("x.conf", opt)
		if err := cfg.Start(); (err == nil) != starts || strings.HasPrefix(text, "include") != (cfg.Missing != "") {
			t.Errorf("%q: %v, missing %q\n%v", text, err, cfg.Missing, report.Findings)
		}
	}
}

// TestErrorInAnIncludedFile: the error concerns the instances whose blocks include the file.
func TestErrorInAnIncludedFile(t *testing.T) {
	instance := func(name, id, more string) string {
		return "vrrp_instance " + name + " {\ninterface eth0\nvirtual_router_id " + id + "\nvirtual_ipaddress {\n10.0.0." + id + "\n" + more + "\n}\n}\n"
	}
	for _, vips := range []string{"10.0.0.9\nvip.example.com\n", "10.0.0.9 {\n"} {
		opt := testOptions()
		opt.FS = fstest.MapFS{
			"x.conf":   {Data: []byte(instance("A", "1", "include vips.inc") + instance("B", "2", "") + instance("C", "3", "include vips.inc"))},
			"vips.inc": {Data: []byte(vips)},
		}
		cfg, report := Load("x.conf", opt)
		if err := cfg.Start(); err != nil || !report.HasErrors() || len(cfg.Instances) != 3 {
			t.Fatal(err, report.Findings, len(cfg.Instances))
		}
		for _, in := range cfg.Instances {
			if in.Doubt == "" && in.Name != "B" || in.Doubt != "" && in.Name == "B" && !strings.Contains(vips, "{") {
				t.Errorf("%q: %s: %q", vips, in.Name, in.Doubt)
			}
		}
	}
}

// TestStaticAndVirtual: an address cannot be both on one interface, except on its owner. The error concerns its instance alone.
func TestStaticAndVirtual(t *testing.T) {
	const sound = "vrrp_instance Sound {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.5\n}\n}\n"
	for _, tt := range []struct {
		static, priority string
		wrong            bool
	}{
		{"10.0.0.6/24 dev eth0", "150", true},
		{"10.0.0.6/32 dev eth0", "150", true},
		{"10.0.0.6/24 dev eth0", "255", false},
		{"10.0.0.6/32 dev lo", "150", false},
	} {
		cfg, _, out := check(t, "static_ipaddress {\n"+tt.static+"\n}\n"+sound+
			"vrrp_instance Both {\ninterface eth0\nvirtual_router_id 6\npriority "+tt.priority+"\nvirtual_ipaddress {\n10.0.0.6/24\n}\n}\n")
		both := cfg.Instances[1]
		got := []bool{cfg.Whole() != nil, strings.Contains(both.Doubt, "also in static_ipaddress"), both.Addresses[0].Unheld}
		if slices.Contains(got, !tt.wrong) || cfg.Start() != nil || cfg.Instances[0].Doubt != "" {
			t.Errorf("%+v: refused, yields, not held: %v\n%s", tt, got, out)
		}
	}
}
