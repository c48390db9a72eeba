package config

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

// checkedSite is a cluster with the instance V, and the group G of the instances A and B.
const checkedSite = "cluster c {\nnode node1 10.0.0.1\nnode node2 10.0.0.2\nkey_file /k\n}\n" + webCheck +
	"vrrp_instance V {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.3\n10.0.0.4\n}\ntrack_script {\nweb\n}\n}\n" +
	"vrrp_instance A {\ninterface eth0\nvirtual_router_id 6\nvirtual_ipaddress {\n10.0.0.6\n}\n}\n" +
	"vrrp_instance B {\ninterface eth0\nvirtual_router_id 7\nvirtual_ipaddress {\nfe80::7\nfd00::7\n}\n}\n" +
	"vrrp_sync_group G {\ngroup {\nA\nB\n}\n}\n"

func withGuard(lines string) string { return "guard g {\n" + lines + "\n}\n" + checkedSite }

func TestWhatAHealthLineAsks(t *testing.T) {
	for lines, want := range map[string]string{
		"health http://127.0.0.1/":                                "G 127.0.0.1:80, V 127.0.0.1:80",
		"health \"HTTPS://localhost\"\nprotects V":                "V 127.0.0.1:443",
		"health dns://[::1]/example.com?type=soa\nprotects A":     "G [::1]:53",
		"health tcp://127.0.0.1:25 try_vip":                       "G 127.0.0.1:25, G 10.0.0.6:25, V 127.0.0.1:25, V 10.0.0.3:25",
		"health tcp://127.0.0.1:25 try_vip\nprotects B":           "G 127.0.0.1:25, G [fd00::7]:25",
		"health tcp://127.0.0.1:25 try_vip 10.0.0.4\nprotects V":  "V 127.0.0.1:25, V 10.0.0.4:25",
		"health http://10.0.0.3/\nprotects V\nsystemd x":          "",
		"health http://127.0.0.1/ try_vip\nprotects V\nsystemd x": "V 10.0.0.3:80",
	} {
		cfg := load(t, withGuard(lines))
		var asked []string
		for _, claim := range []string{"G", "V"} {
			for _, check := range cfg.HealthChecks[claim] {
				asked = append(asked, claim+" "+check.Endpoint.Address.String())
			}
		}
		if got := strings.Join(asked, ", "); got != want {
			t.Errorf("%q asks %q, want %q", lines, got, want)
		}
		if hasService := strings.Contains(lines, "systemd"); (len(cfg.Guards) == 1) != hasService {
			t.Errorf("%q gives the guarded services %v", lines, cfg.Guards)
		}
	}
}

func TestMistakesInAHealthLine(t *testing.T) {
	for line, want := range map[string]string{
		"127.0.0.1:80":                                  "has no protocol",
		"u:hunter2@127.0.0.1/":                          "has no protocol",
		`"MYSQL_PWD=x mysqladmin ping"`:                 "does not specify a program",
		"/bin/true try_vip":                             "only for a URL",
		"http:/127.0.0.1/":                              "not valid",
		"htp://127.0.0.1/":                              "unknown protocol",
		"http://www.example.com/":                       "address of a host",
		"http://0.0.0.0/":                               "address of a host",
		"http://u:hunter2@127.0.0.1:99999/?t=hunter2":   "port",
		"http://u:hunter2/x@127.0.0.1/":                 "not valid",
		"tcp://127.0.0.1":                               "port",
		"tcp://127.0.0.1:25/health":                     "only connects",
		"dns://127.0.0.1":                               "no DNS name",
		"dns://127.0.0.1/a?type=AXFR":                   "DNS record type",
		`"http://127.0.0.1/ try_vip"`:                   "space",
		"http://10.0.0.3/":                              "is a VIP",
		"http://127.0.0.1/ tryvip":                      "no option",
		"http://127.0.0.1/ try_vip 10.0.0.99":           "cannot test",
		"http://127.0.0.1/ virtualhost":                 "no value",
		`http://127.0.0.1/ virtualhost "a b"`:           "name of a host",
		"http://127.0.0.1/ status_code 299-200":         "not valid",
		"tcp://127.0.0.1:25 status_code 200":            "only for http",
		"http://127.0.0.1/" + strings.Repeat("a/", 495): "too long",

		"http://127.0.0.1/ try_vip" + strings.Repeat(" 10.0.0.3", maxTriedVIPs+1): "at most",
	} {
		opt := testOptions()
		opt.FS = oneFile(withGuard("health " + line))
		_, report := Load("x.conf", opt)
		errs := report.Errors()
		if len(errs) != 1 {
			t.Errorf("%s has the errors %v", line, errs)
			continue
		}
		placed := errs[0].Pos.Line == 2 && errs[0].Remedy != ""
		if !placed || !strings.Contains(errs[0].Text, want) {
			t.Errorf("%s: %+v, want %q in line 2, with a remedy", line, errs[0], want)
		}
		if strings.Contains(errs[0].Text+errs[0].Line, "hunter2") {
			t.Errorf("the error shows the password: %s", errs[0].Line)
		}
	}
}

func TestSecretsOfAURLAreOnlySent(t *testing.T) {
	checks := load(t, withGuard("health http://me:hunter2@127.0.0.1:81/up?x=hunter2 status_code 401 virtualhost a.example")).HealthChecks
	e := checks["V"][0].Endpoint
	got := fmt.Sprintln(e, e.Request, e.Authorization, e.Host, e.FirstStatus, e.LastStatus)
	if want := "http://127.0.0.1:81/up /up?x=hunter2 Basic bWU6aHVudGVyMg== a.example 401 401\n"; got != want {
		t.Errorf("the endpoint is %q, want %q", got, want)
	}
	asJSON, err := json.Marshal(checks)
	if printed := fmt.Sprintf("%+v %s", checks, asJSON); err != nil || strings.Contains(printed, "hunter2") {
		t.Errorf("the checks are printed as %s (%v)", printed, err)
	}
}

func TestAGuardWithoutAServiceReplacesAScript(t *testing.T) {
	if left := load(t, withGuard("health http://127.0.0.1/\nreplaces web")).Instances[0].TrackScripts; len(left) > 0 {
		t.Errorf("V still tracks %v", left)
	}
}

func TestAVIPInTheOwnIPVSTableIsMarked(t *testing.T) {
	for service, want := range map[string]bool{"10.0.0.3 80": true, "fwmark 7": true, "10.0.0.3 443": false, "10.0.0.4 80": false} {
		table := "virtual_server " + service + " {\nprotocol TCP\nlb_kind NAT\nreal_server 10.0.1.1 80 {\n}\n}\n"
		if got := load(t, withGuard("health http://127.0.0.1/ try_vip")+table).HealthChecks["V"][1].Balanced; got != want {
			t.Errorf("with the virtual server %s: %t", service, got)
		}
	}
}

func FuzzHealthURL(f *testing.F) {
	for _, seed := range []string{"http://u:p@127.0.0.1:80/a%0d%0ab?c=d", "dns://[::1]/a.b?type=MX", "tcp://localhost:1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		e, wrong := parseHealthURL(text)
		if wrong != nil {
			return
		}
		breaksRequest := strings.ContainsAny(e.Request+e.Host, " \r\n")
		if breaksRequest || e.Address.Port() == 0 {
			t.Errorf("%q gives %#v", text, e)
		}
	})
}

func TestMistypedHealthIsTheOnlyError(t *testing.T) {
	const text = "guard web {\n    helth http://127.0.0.1/\n}\n"
	_, report := Load("/a.conf", Options{FS: fstest.MapFS{"a.conf": {Data: []byte(text)}}})
	if all := report.Errors(); len(all) != 1 || !strings.Contains(all[0].Text, `unknown keyword "helth"`) {
		t.Errorf("want only the mistyped keyword, got %+v", all)
	}
}
