package preflight

import (
	"strings"
	"testing"
)

func TestCheckRefusesWhatTheStartWould(t *testing.T) {
	const pair = "cluster c {\ninsecure on\nnode a 192.0.2.1\nnode b 192.0.2.2\n"
	const cluster = pair + "witness w 127.0.0.1\n}\n"
	const endpoints = cluster + "witness {\nendpoints "
	both := []string{"", "w"}
	for name, c := range map[string]struct {
		text  string
		hosts []string // each is a value of --node
		want  string   // a part of the only finding; empty: there is none
	}{
		"a sound witness":         {endpoints + "http://127.0.0.1:2379\n}", both, ""},
		"an endpoint by name":     {endpoints + "http://localhost:2379\n}", both, "none of the endpoints"},
		"https without files":     {endpoints + "https://127.0.0.1:2379\n}", both, "cert_file"},
		"https without a CA":      {endpoints + "https://127.0.0.1:2379\ncert_file /c\ncert_key_file /k\n}", both[1:], "ca_file"},
		"a cluster twice":         {cluster + cluster, both, "already defined"},
		"a timing that is unsafe": {endpoints + "http://127.0.0.1:2379\ntiming fast\n}\nfencing {\ngate lifetime\n}", both, "timing"},
		"another host's endpoint": {endpoints + "http://192.0.2.9:2379\n}", []string{""}, "none of the endpoints"},
		"maybe a second address":  {endpoints + "http://192.0.2.9:2379\n}", []string{"w"}, ""},
		"a bucket at no host":     {pair + "}\nbucket {\nurl https://-store/votes\ncredentials_file /keys\n}", []string{"a"}, "the url"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, self := range c.hosts {
				found := Check(siteOf(t, c.text), self)
				if len(found) != min(len(c.want), 1) {
					t.Errorf("for %q: got %v, want %q", self, found, c.want)
				}
				for _, f := range found {
					right := !f.Pos.IsZero() && strings.Contains(f.Text, c.want)
					if !right {
						t.Errorf("for %q: got %v, want a place and %q", self, f, c.want)
					}
				}
			}
		})
	}
}
