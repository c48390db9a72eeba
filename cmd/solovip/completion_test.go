package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/solovip/solovip/daemon/launch"
)

// TestCompletion asks as the shells do. A command that is being typed never runs.
func TestCompletion(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{"", "node witness status"},
		{"fence", "status why history now clear selftest"},
		{"standby", "on off"},
		{"standby on", ""},
		{"status --w", "--run-dir --json --watch --verbose --alive --ready --help"},
		{"trust-witness --yes --", "--run-dir --yes --help"},
		{"leave --yes --", "--run-dir --yes --to-keepalived --config --help"},
		{"handover VI_1 --to", "--run-dir --yes --to --help"},
		{"node -f /etc/x --", "--use-file --run-dir"},
		{"witness", "setup"},
	} {
		code, out, errOut := solovip(t, append(strings.Fields(c.line), launch.CompletionFlag)...)
		got := strings.Join(strings.Fields(out), " ")
		if code != 0 || errOut != "" || !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q: exit code %d, %q, want %q; %s", c.line, code, got, c.want, errOut)
		}
	}
}

// TestCompletionInBash lets bash use the shipped script.
func TestCompletionInBash(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	program := "#!/bin/sh\nexec env " + asSolovip + "=solovip " + os.Args[0] + ` "$@"` + "\n"
	if err := os.WriteFile(filepath.Join(dir, "solovip"), []byte(program), 0o755); err != nil { //nolint:gosec // bash runs it
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"solovip fen":                    "fence",
		"solovip status --wa":            "--watch",
		"solovip trust-witness --yes --": "--run-dir --yes --help",
	} {
		script := `. ../../deploy/package/completion.bash; COMP_WORDS=($1); COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _solovip; echo "${COMPREPLY[@]}"`
		cmd := exec.CommandContext(t.Context(), bash, "-c", script, "bash", line)
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != want {
			t.Errorf("%q: %v, %q, want %q", line, err, got, want)
		}
	}
}

// TestCompletionKeepsNamesText: the Tab key does not run the name of a claim, and neither does the line that it completes.
func TestCompletionKeepsNamesText(t *testing.T) {
	script, err := filepath.Abs("../../deploy/package/completion.bash")
	if err != nil {
		t.Fatal(err)
	}
	const names = "`>ran`\n$(>ran)\ntwo words\n*\nit's\n"
	const completes = `solovip() { printf %s "$NAMES"; }; . "$1"; COMP_WORDS=(solovip handover ""); COMP_CWORD=2; _solovip; eval "printf '%s\n' ${COMPREPLY[*]}"`
	cmd := exec.CommandContext(t.Context(), "bash", "-c", completes, "bash", script)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "NAMES="+names)
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != names {
		t.Errorf("the completed words are %q (%v), want %q", out, err, names)
	}
	if made, err := os.ReadDir(cmd.Dir); err != nil || len(made) > 0 {
		t.Errorf("a name was run, and has made %v (%v)", made, err)
	}
}
