package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/needs"
)

func TestUnderTheNameKeepalived(t *testing.T) {
	needs.CleanCheck(t)
	const server = "virtual_server 10.0.0.100 80 {\nprotocol TCP\nreal_server 127.0.0.1 80 {\n@\n}\n}\n"
	file := filepath.Join(t.TempDir(), "k.conf")
	for _, c := range []struct {
		line, statement string
		code            int
		out, errOut     string
	}{
		{"-v", "", 0, "", "Keepalived v2.2.7 (solovip "},
		{"--signum=JSON", "", 0, "36\n", ""},
		{"--signum=X", "", 1, "", "unknown signal"},
		{"--bogus", "", 1, "", "there is no flag --bogus"},
		{"--help", "", 0, "--dont-fork", ""},
		{"version", "", 0, "solovip ", ""},
		{"-t", "weight 1", 0, "", "0 errors, 0 warnings"},
		{"-lt", "wieght 1", 5, "", "unknown keyword"},
		{"-t", "weight x", 5, "", "not a number"},
		{"-t", "include none", 0, "", "finds no file"},
		{"-et", "include none", 5, "", "finds no file"},
		{"-t", "notify_up /bin/true", 6, "", "enable_script_security"},
	} {
		args := append([]string{"/usr/sbin/keepalived"}, c.line)
		if c.statement != "" {
			args = append(args, "-f", file)
		}
		if err := os.WriteFile(file, []byte(strings.Replace(server, "@", c.statement, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		var out, errOut bytes.Buffer
		if code := run(t.Context(), args, &out, &errOut); code != c.code || !strings.Contains(out.String(), c.out) || !strings.Contains(errOut.String(), c.errOut) {
			t.Errorf("%s with %q: exit %d\n%s\n%s", c.line, c.statement, code, &out, &errOut)
		}
	}
}

func TestNothingToRun(t *testing.T) {
	needs.CleanCheck(t)
	if code, out, _ := solovip(t, "config", "check", "--strict", os.DevNull); code != exitFailed || !strings.Contains(out, "there is nothing to run") {
		t.Errorf("exit %d\n%s", code, out)
	}
}
