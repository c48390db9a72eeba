package keepalived_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/cmd/internal/keepalived"
	"github.com/solovip/solovip/daemon/peers/member"
)

func TestTheRealKeepalivedDoesNotStartOnAMember(t *testing.T) {
	const members = "cluster web {\nnode lb01 10.0.0.11\nnode lb02 10.0.0.12\nwitness w1 10.0.0.13\n"
	const keyed, keyless = members + "key_file DIR/mesh.key\n}\n", members + "key_file DIR/removed.key\n}\n"
	node, witness := &member.Owner{Cluster: "web", Node: "lb01"}, &member.Owner{Cluster: "web", Node: "w1"}
	for name, c := range map[string]struct {
		program string
		ranAs   *member.Owner // nil: solovip has never run
		files   map[string]string
		remedy  string // empty: it starts
	}{
		"a member":                   {"real", node, map[string]string{"own/cluster.conf": keyed}, "remove DIR/mesh.key on each"},
		"without a key":              {"real", node, map[string]string{"own/a.conf": members + "insecure on\n}\n"}, "remove the cluster block from DIR/own/a.conf"},
		"block in keepalived's file": {"real", node, map[string]string{"keepalived.conf": keyed}, "remove DIR/mesh.key"},
		"a broken block":             {"real", node, map[string]string{"own/cluster.conf": "cluster web {\nnode\n"}, "remove the cluster block"},
		"a damaged state":            {"real", nil, map[string]string{"own/cluster.conf": keyed, "node.json": "{"}, "remove DIR/mesh.key"},
		"solovip under that name":    {"link", node, map[string]string{"own/cluster.conf": keyed}, ""},
		"joined, never started":      {"real", nil, map[string]string{"own/cluster.conf": keyed}, ""},
		"joined, ran in mode vrrp":   {"real", &member.Owner{}, map[string]string{"own/cluster.conf": keyed}, ""},
		"has left":                   {"real", node, map[string]string{"own/cluster.conf": keyless}, ""},
		"back in mode vrrp":          {"real", node, map[string]string{"own/solovip.conf": "# nothing\n"}, ""},
		"a witness":                  {"real", witness, map[string]string{"own/solovip.conf": keyed}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			in := func(file string) string { return filepath.Join(dir, file) }
			if err := os.Mkdir(in("own"), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.Symlink("solovip", in("link")); err != nil {
				t.Fatal(err)
			}
			c.files["real"], c.files["solovip"], c.files["mesh.key"] = "", "", ""
			for file, text := range c.files {
				if err := os.WriteFile(in(file), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if c.ranAs != nil {
				member.OpenStore(dir, *c.ranAs, slog.New(slog.DiscardHandler))
			}
			err := keepalived.Host{Program: in(c.program), File: in("keepalived.conf"), Own: in("own"), StateDir: dir}.MayStart()
			if want := strings.ReplaceAll(c.remedy, "DIR", dir); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want the remedy %q", err, want)
			}
		})
	}
}
