package keepalived_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/solovip/solovip/cmd/internal/keepalived"
	"github.com/solovip/solovip/config"
)

func TestLongForm(t *testing.T) {
	for line, want := range map[string]string{
		"-nlS7 -f/a -p b":        "--dont-fork --log-console --log-facility=7 --use-file=/a --pid=b",
		"--dont-f --use-file -n": "--dont-fork --use-file=-n",
		"-t -M":                  "--config-test-log= --config-test --core-dump-pattern=",
		"--config-t=log":         "--config-test-log=log --config-test",
		"--dont":                 "there is no flag --dont",
		"-nz":                    "there is no flag -z",
		"-f":                     "--use-file needs a value",
		"--vrrp=1":               "--vrrp takes no value",
		"-n start":               `"start" is not a flag`,
	} {
		long, err := keepalived.LongForm(keepalived.Flags(), strings.Fields(line))
		got := strings.Join(long, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func FuzzLongForm(f *testing.F) {
	f.Add("-nlS7 --use-file a -tlog")
	flags := keepalived.Flags()
	f.Fuzz(func(t *testing.T, line string) {
		long, err := keepalived.LongForm(flags, strings.Split(line, " "))
		if err == nil && slices.ContainsFunc(long, func(word string) bool { return !strings.HasPrefix(word, "--") }) {
			t.Errorf("%q becomes %q", line, long)
		}
	})
}

func TestWhichDaemonTheCommandsFind(t *testing.T) {
	for _, c := range []struct {
		pid, cluster string
		found        bool
		state        string // how its directory begins
	}{
		{"", "", true, "/var/lib/solovip"},
		{"/var/run/keepalived.pid", "", true, "/var/lib/solovip"},
		{"/run/r.pid", "/etc/solovip/cluster.conf", true, "/var/lib/solovip"},
		{"/run/r.pid", "/etc/keepalived/r.conf", false, "/var/lib/solovip/keepalived/r-"},
		{"/run/r.pid", "", false, "/run/solovip/keepalived/r-"},
	} {
		p := keepalived.PlacesOf(keepalived.Places{PID: c.pid}, config.Outline{Cluster: c.cluster}, "/etc/solovip")
		if p.RunDir == "/run/solovip" != c.found || !strings.HasPrefix(p.StateDir, c.state) {
			t.Errorf("%+v: got %+v", c, p)
		}
	}
}
