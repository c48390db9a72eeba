package daemon

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/boottime"
	"github.com/solovip/solovip/permission"
)

// fileWith writes a file into a new directory. text returns what it has later.
func fileWith(t *testing.T, name, first string) (dir string, text func() string) {
	t.Helper()
	dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(first), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir, func() string {
		b, _ := os.ReadFile(filepath.Join(dir, name)) // a missing file has no text
		return strings.Join(strings.Fields(string(b)), "")
	}
}

func TestStoreKeepsUnknownFields(t *testing.T) {
	dir, text := fileWith(t, "node.json", `{"incarnation":1,"tokens":{"VI_1":6},"members":{"revision":1,"inner":1},"later":[2]}`)
	if err := openStore(dir, owner{}, slog.New(slog.DiscardHandler)).setToken(permission.StoreToken{Claim: "VI_1", Token: 7}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"VI_1":7`, `"inner":1}`, `"later":[2],"format":3}`} {
		if !strings.Contains(text(), want) {
			t.Errorf("%s is not in %s", want, text())
		}
	}
}

func TestRunStateKeepsUnknownFields(t *testing.T) {
	boot, err := boottime.ID()
	if err != nil {
		t.Fatal(err)
	}
	dir, text := fileWith(t, "claims.json", `{"boot":"`+boot+`","claims":{"VI_1":{"token":6,"addresses":null,"inner":1}},"later":2}`)
	r := opened(t, dir)
	if err := r.settle("VI_1"); err != nil || r.damage != nil || !strings.Contains(text(), `"settled":true,"inner":1}`) {
		t.Errorf("%v, %v: %s", err, r.damage, text())
	}
	r.forget("VI_1")
	if err := errors.Join(r.tidy(), r.remember(map[string]runClaim{"VI_1": {Token: 7}})); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(text(), `{"VI_1":{"token":7,"addresses":null}},"later":2}`) {
		t.Errorf("a field of a claim has to end with the claim, and the file has no number: %s", text())
	}
}

func TestNewerStateIsRefused(t *testing.T) {
	const newer = `{"format":99,"incarnation":"later"}`
	for name, open := range map[string]func(dir string) error{
		"node.json": func(dir string) error {
			openStore(dir, owner{}, slog.New(slog.DiscardHandler)) // as if the disk had not answered refuseNewer
			return refuseNewer(dir)
		},
		"claims.json":    func(dir string) error { _, err := openRunState(dir); return err },
		"guard-web.json": func(dir string) error { _, err := openRunState(dir); return err },
	} {
		dir, text := fileWith(t, name, newer)
		if err := open(dir); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), name+": it has format 99") || text() != newer {
			t.Errorf("%s: %v; it has %s", name, err, text())
		}
	}
}
