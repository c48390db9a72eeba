package upgrade

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/solovip/solovip/config"
)

// upgradeOf returns the new file for an instance with more lines. script is the text of /my.sh.
func upgradeOf(t *testing.T, blocks, lines, script string) string {
	t.Helper()
	spell := strings.NewReplacer("START", "systemctl start nginx", "HALT", "systemctl stop nginx").Replace
	old := blocks + "vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\nvirtual_ipaddress {\n10.0.0.100\n}\n" + lines + "\n}\n"
	files := fstest.MapFS{"old.conf": {Data: []byte(spell(old))}, "my.sh": {Data: []byte(spell(script))}}
	cfg, _ := config.Load("/old.conf", config.Options{
		FS:      files,
		Program: func(string, string) error { return nil },
		Safe:    func([]string) error { return nil },
	})
	read := func(path string) ([]byte, error) { return files.ReadFile(path[1:]) }
	text, err := Write(cfg, Options{File: "/old.conf", Include: "/cluster.conf", ReadFile: read})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestAGuardNeedsAStopForBackup(t *testing.T) {
	const each = "notify /my.sh"
	const byWord = "notify_master \"/my.sh up\"\nnotify_backup \"/bin/sh /my.sh idle\"\nnotify_fault \"/my.sh broken\""
	for _, c := range []struct {
		lines, script string
		guard         bool
	}{
		{"notify_master \"START\"\nnotify_backup \"HALT\"", "", true},
		{"notify_master \"START\"\nnotify_backup \"START\"\nnotify_fault \"HALT\"", "", false},
		{"notify_master \"START\"\nnotify_stop \"HALT\"", "", false},
		{byWord, "case $1 in up) START;; idle|broken) HALT;; esac", true},
		{byWord, "case $1 in up) START;; broken) HALT;; esac", false},
		{each, "S=$3\ncase \"$S\" in\n\"MASTER\") START\nexit 0\n;;\n\"BACKUP\") HALT\n;;\nesac", true},
		{each, "case $3 in\nMASTER|BACKUP) START;;\n*) HALT;;\nesac", false},
		{each, "case $3 in\nMASTER) START;;\nBACKUP) ;;\n*) HALT;;\nesac", false},
		{each, "case $(cat /state) in\nMASTER) START;;\n*) HALT;;\nesac", false},
		{each, "if [ \"$3\" = MASTER ]; then\nSTART\nelse\nHALT\nfi", true},
		{each, "if [ $3 = MASTER ]; then START; elif [ $3 = FAULT ]; then HALT; fi", false},
		{each, "if [[ $3 == FAULT || $3 == BACKUP ]]; then HALT; else START; fi", true},
		{each, "[ $3 = MASTER ] && START || HALT", true},
		{each, "[ $3 != FAULT ] || { HALT; exit; }\n[ $3 = MASTER ] && START", false},
		{each, "[ $3 = FAULT ] &&\nHALT\n[ $3 = MASTER ] && \\\nSTART", false},
		{each, "[ $3 = FAULT ] && \\\nHALT\n[ $3 = MASTER ] && START", false},
		{each, "off() {\nHALT\n}\non() { START; }\ncase $3 in MASTER) on;; *) off;; esac", true},
		{each, "off() {\nHALT\n}\ncase $3 in MASTER) START;; FAULT) off;; esac", false},
		{each, "HALT\nSTART", false},
		{each, "fi; }; f() { f; f; }; f; START; HALT", false},
	} {
		text := upgradeOf(t, "", c.lines, c.script)
		if strings.Contains(text, "\nguard nginx") != c.guard {
			t.Errorf("%+v:\n%s", c, text)
		}
	}
}

func TestACheckGoesOnlyForAnEqualOne(t *testing.T) {
	const (
		lines   = "notify_master \"START\"\nnotify_backup \"HALT\"\ntrack_script {\nweb\n}"
		request = "curl -f http://localhost/"
		stays   = "no equivalent of the check web"
	)
	for _, c := range []struct{ more, script, want string }{
		{"interval 2\nfall 3", request, "health \"/my.sh\"\n    health_interval 2\n    health_timeout 2\n    health_fall 3\n"},
		{"", "pidof nginx && test -e /run/ok", `health "/my.sh"`},
		{"", "pidof nginx || killall keepalived", "replaces web\n}"},
		{"", request + " || killall keepalived", stays},
		{"", request + " || START", stays},
		{"user nobody", request, stays},
		{"weight 5 reverse", request, stays},
	} {
		text := upgradeOf(t, "vrrp_script web {\nscript /my.sh\n"+c.more+"\n}\n", lines, c.script)
		replaced := strings.Contains(text, "replaces web")
		if !strings.Contains(text, c.want) || replaced == (c.want == stays) {
			t.Errorf("%+v:\n%s", c, text)
		}
	}
}
