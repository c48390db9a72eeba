package shellword

import (
	"os/exec"
	"strings"
	"testing"
)

func oddNames() []string {
	return []string{"a b", "`echo x`", "$(echo x)", "$HOME", "it's", `"`, `a\x2db`, "<i>c", "a;b", "*", "~", "#", "{a,b}", "!!", "c++", "a(b", "[", "a|b"}
}

func TestOrdinaryNamesStay(t *testing.T) {
	for _, name := range []string{"VI_1", "postgresql@15-main.service", "eth0.10", "fd00::1/64", "\u7f51\u7ad9"} {
		if got := Quote(name); got != name {
			t.Errorf("%s is quoted as %s", name, got)
		}
	}
}

func TestShellReadsOneWord(t *testing.T) {
	for _, name := range append(oddNames(), "") {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "printf '<%s>' "+Quote(name)+" next")
		cmd.Dir = t.TempDir()
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != "<"+name+"><next>" {
			t.Errorf("%q: the shell reads %s (%v)", name, out, err)
		}
	}
}

// TestPatternFindsTheName uses grep -P, which has the regular expressions of journalctl.
func TestPatternFindsTheName(t *testing.T) {
	for _, name := range oddNames() {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "grep -xP "+Pattern(name))
		cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader(strings.Join(oddNames(), "\n"))
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != name+"\n" {
			t.Errorf("%q: grep finds %q (%v)", name, out, err)
		}
	}
}
