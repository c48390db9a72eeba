package upgrade

import (
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/solovip/solovip/config"
)

const plainCurl = "/usr/bin/curl -fsS http://127.0.0.1/health"

// checkedHost has a keepalived.conf with one vrrp_script.
type checkedHost fstest.MapFS

func newCheckedHost(command, inScript, inInstance string) checkedHost {
	return checkedHost{
		"old.conf": {Data: []byte("vrrp_script web {\n script \"" + command + "\"\n" + inScript + "\n}\n" +
			"vrrp_instance VI_1 {\n interface eth0\n virtual_router_id 1\n unicast_src_ip 10.0.0.11\n" +
			" virtual_ipaddress {\n 10.0.0.100\n }\n track_script {\n web\n }\n" + inInstance + "\n}\n")},
		"empty.conf": {},
		"plain.sh":   {Data: []byte("#!/bin/sh\n# Asks nginx.\n\nexec curl --fail \\\n \"http://localhost/\" >/dev/null 2>&1\n")},
		"always.sh":  {Data: []byte("#!/bin/sh\n" + plainCurl + "\nexit 0\n")},
	}
}

func (h checkedHost) load(t *testing.T, text string) *config.Config {
	t.Helper()
	h["new.conf"] = &fstest.MapFile{Data: []byte(text)}
	cfg, report := config.Load("/new.conf", config.Options{
		FS: fstest.MapFS(h), Program: func(string, string) error { return nil }, Safe: func([]string) error { return nil },
	})
	if report.HasErrors() {
		t.Fatalf("%v in\n%s", report.Findings, text)
	}
	return cfg
}

func (h checkedHost) upgrade(t *testing.T) string {
	t.Helper()
	read := func(path string) ([]byte, error) { return fstest.MapFS(h).ReadFile(path[1:]) }
	text, err := Write(h.load(t, "include /old.conf\n"), Options{File: "/old.conf", Include: "/empty.conf", ReadFile: read})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// uncommented returns a file with its suggestions in effect.
func uncommented(text string) string {
	return regexp.MustCompile(`(?m)^ *# (guard |    |}|health)`).ReplaceAllString(text, "$1")
}

func TestSuggestsHealthURL(t *testing.T) {
	for command, want := range map[string]string{
		plainCurl:                         "http://127.0.0.1/health",
		"curl -so /dev/null localhost:81": "http://localhost:81 status_code 200-599",
		"curl -fkH 'Host: example.com' https://[::1]/v1/ping": "https://[::1]/v1/ping virtualhost example.com",
		"wget -qO- --timeout=1 http://127.0.0.1/":             "http://127.0.0.1/",
		"nc -zw1 127.0.0.1 25":                                "tcp://127.0.0.1:25",
		"/bin/sh -c 'nc -z ::1 25 || exit 1'":                 "tcp://[::1]:25",
		"/plain.sh":                                           "http://localhost/",
		"/bin/bash /plain.sh":                                 "http://localhost/",
		"/bin/sh -c /plain.sh":                                "http://localhost/",
	} {
		h := newCheckedHost(command, "weight -20\n rise 2", "")
		text := h.upgrade(t)
		if !strings.Contains(text, " health "+want+"\n") {
			t.Errorf("%s: want %s in\n%s", command, want, text)
		}
		if cfg := h.load(t, text); len(cfg.HealthChecks) > 0 || len(cfg.Instances[0].TrackScripts) != 1 {
			t.Errorf("%s: the suggestion is in effect", command)
		}
		if cfg := h.load(t, uncommented(text)); len(cfg.HealthChecks["VI_1"]) != 1 || len(cfg.Instances[0].TrackScripts) > 0 {
			t.Errorf("%s: the suggestion does not replace the script", command)
		}
	}
}

func TestSuggestsNothingThatDiffersOrIsSecret(t *testing.T) {
	var hosts []checkedHost
	for _, command := range []string{
		plainCurl + " | grep ok", plainCurl + " || true", plainCurl + " -X POST", plainCurl + " -d x", plainCurl + " -L", plainCurl + " -m",
		plainCurl + " -o /run/page", plainCurl + " http://127.0.0.1/", "/always.sh", "/missing.sh", "/bin/echo localhost",
		"curl -f 10.0.0.100", "curl -f 10.0.0.11", "curl -f example.com", "curl -f https://localhost/", "curl ftp://localhost/",
		"curl localhost:0", "nc localhost 25", "nc -zu localhost 53", "nc -z localhost 20-25", "nc -z localhost smtp",
		plainCurl + " -u a:b", plainCurl + " -H 'X-Key: b'", plainCurl + "?k=b", plainCurl + "/9f8e7d6c", "curl -f http://a:b@localhost/",
	} {
		hosts = append(hosts, newCheckedHost(command, "", ""))
	}
	for _, setting := range []string{"weight 5 reverse", "follows_leader", "fall 101", "interval 4000"} {
		hosts = append(hosts, newCheckedHost(plainCurl, setting, ""))
	}
	for _, h := range hosts {
		if text := h.upgrade(t); strings.Contains(text, "health") {
			t.Errorf("%s\ngives\n%s", h["old.conf"].Data, text)
		}
	}
}

func TestSuggestsHealthOfGuardedService(t *testing.T) {
	const notify = "notify_master \"/bin/systemctl start nginx\"\n notify_backup \"/bin/systemctl stop nginx\""
	h := newCheckedHost(plainCurl+" -m 1.5", "interval 5\n timeout 4\n fall 3", notify)
	text := h.upgrade(t)
	if h.load(t, text).Guards[0].HealthURL.Request != "" {
		t.Error("the suggestion is in effect")
	}
	cfg := h.load(t, uncommented(text))
	g := cfg.Guards[0]
	sameTimes := g.HealthInterval == 5*time.Second && g.HealthTimeout == 1500*time.Millisecond && g.HealthFall == 3
	if g.HealthURL.Request != "/health" || !sameTimes || len(cfg.HealthChecks) > 0 {
		t.Errorf("%+v from\n%s", g, text)
	}
}
