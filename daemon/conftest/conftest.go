package conftest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/executor"
	"github.com/solovip/solovip/daemon/settings"
)

// Settings returns the settings of a configuration with these instances in plain VRRP, and more text.
func Settings(t *testing.T, more string, instances ...string) *settings.Settings {
	t.Helper()
	file := filepath.Join(t.TempDir(), "x.conf")
	text := []byte(more)
	for i, name := range instances {
		text = fmt.Appendf(text, "vrrp_instance %s {\n interface eth0\n virtual_router_id %d\n virtual_ipaddress {\n 10.0.0.%[2]d\n }\n}\n", name, 101+i)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, report := config.Load(file, config.Options{})
	if report.HasErrors() {
		t.Fatal(report.Errors())
	}
	s, err := settings.New(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Claims returns the claims of the settings.
func Claims(s *settings.Settings) *executor.Claims {
	claims := executor.NewClaims()
	claims.Use(s)
	return claims
}

// FileWith writes a file into a new directory. text returns what it has later.
func FileWith(t *testing.T, name, first string) (dir string, text func() string) {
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

// Damage damages a file in one way after the other.
func Damage(t *testing.T, path string, check func(t *testing.T)) {
	t.Helper()
	for what, text := range map[string]string{
		"empty": "", "truncated": `{"boot": "x", "cla`, "garbage": "\x00\xff", "null": "null", "hollow": "{}", "a list": "[]", "newer": `{"version": 2, "state": {"VI_1": 7}}`,
		"a directory": "", "a pipe": "",
	} {
		t.Run(what, func(t *testing.T) {
			err := os.RemoveAll(path)
			switch what {
			case "a directory":
				err = errors.Join(err, os.MkdirAll(filepath.Join(path, "full"), 0o700))
			case "a pipe":
				err = errors.Join(err, syscall.Mkfifo(path, 0o600))
			default:
				err = errors.Join(err, os.WriteFile(path, []byte(text), 0o600))
			}
			if err != nil {
				t.Fatal(err)
			}
			check(t)
			if _, err := os.Lstat(path + ".damaged"); err != nil {
				t.Errorf("it is not kept: %v", err)
			}
		})
	}
}
