package loader

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/network/adverts"
	"github.com/solovip/solovip/daemon/network/hostnet"
	"github.com/solovip/solovip/daemon/peers/member"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/node"
)

// TestAReloadDuringWriting: a file without its last } starts a node, as in keepalived. But a reload refuses it, because its
// other half would be lost.
func TestAReloadDuringWriting(t *testing.T) {
	file, log := filepath.Join(t.TempDir(), "x.conf"), &await.Log{}
	const half = "global_defs {\nrouter_id a\n"
	d := New(background.New(t.Context(), log.Logger(), nil), nil, member.Options{File: file}, Parts{Host: &hostnet.Host{}, Sockets: &adverts.Sockets{}})
	for text, want := range map[string]string{half: "} is missing", half + "}\n": ""} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := d.readConfig(member.NewFiles()); err != nil {
			t.Errorf("%q: a start: %v", text, err)
		}
		if _, err := d.planReload(t.Context()); want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: a reload: %v, want %q", text, err, want)
		}
	}
}

// TestRefusedReloadNamesTheError: the status shows this error, and whoever reads it may not see the log.
func TestRefusedReloadNamesTheError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "x.conf")
	if err := os.WriteFile(file, []byte("cluster edge {\nnode lb01 nowhere\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d := New(background.New(t.Context(), new(await.Log).Logger(), nil), nil, member.Options{File: file}, Parts{Host: &hostnet.Host{}, Sockets: &adverts.Sockets{}})
	if _, err := d.planReload(t.Context()); !errors.Is(err, member.ErrConfig) || !strings.Contains(err.Error(), "the first at "+file+":") {
		t.Error(err)
	}
}

func TestStayOutIsNotAddedBesideAMemberOfFormat2(t *testing.T) {
	plain := []node.ClaimConfig{{Name: "VI_1"}}
	stayOut := []node.ClaimConfig{{Name: "VI_1", Stateful: node.Stateful{Guard: "db", StayOut: true}}}
	if err := tooEarly(plain, stayOut, "w1"); err == nil || !strings.Contains(remedyOf(err), "upgrade w1") {
		t.Errorf("a reload that adds stay_out: %v", err)
	}
	if err := errors.Join(tooEarly(plain, stayOut, ""), tooEarly(stayOut, stayOut, "w1"), tooEarly(stayOut, plain, "w1")); err != nil {
		t.Errorf("a harmless reload is refused: %v", err)
	}
}
