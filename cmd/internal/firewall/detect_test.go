package firewall

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestFirewallThatNeverAnswersMayBeActive(t *testing.T) {
	dir := t.TempDir()
	for _, program := range []string{"firewall-cmd", "ufw", "nft"} {
		if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\nexec sleep 3600\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	d := detector{timeout: 100 * time.Millisecond}
	advice := Advice("lb01", ToBalancer(7948), d.detect(t.Context(), "eth0"))
	for _, want := range []string{
		"# `firewall-cmd --state` timed out after 0.1 s: check yourself", "firewall-cmd --add-port=7948/tcp",
		"# `ufw status` timed out", "ufw allow 7948/tcp",
		"# `nft --json --terse list ruleset` timed out", "nft insert rule inet filter input tcp dport 7948 accept",
	} {
		if !strings.Contains(advice, want) {
			t.Errorf("the advice lacks %q:\n%s", want, advice)
		}
	}
}
