package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestLVSCheck: the exit code tells servers that are down from errors in the file.
func TestLVSCheck(t *testing.T) {
	pool := func(check string) string {
		return "virtual_server 192.0.2.1 80 {\nprotocol TCP\nreal_server 127.0.0.1 80 {\nMISC_CHECK {\n" + check + "\n}\n}\n}\n"
	}
	for _, row := range []struct {
		text string
		code int
		says string
	}{
		{pool("misc_path /bin/true"), 0, "1 up, 0 down"},
		{pool("misc_path /bin/false"), exitFailed, "0 up, 1 down"},
		{pool(""), exitUsage, "MISC_CHECK has no misc_path"},
		{"cluster edge {\nfly\n}\n", exitUsage, "has errors"},
		{"", exitUsage, "has no virtual_server"},
	} {
		file := filepath.Join(t.TempDir(), "x.conf")
		if err := os.WriteFile(file, []byte(row.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, out, errOut := solovip(t, "lvs", "check", file); code != row.code || !strings.Contains(out+errOut, row.says) {
			t.Errorf("%q: exit %d, want %d and %q:\n%s%s", row.text, code, row.code, row.says, out, errOut)
		}
	}
}
