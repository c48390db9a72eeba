package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/needs"
)

// TestKeepalivedsCommandLine: the files with the IDs of the workers are there while these run, and with -P there is no worker for
// virtual servers.
func TestKeepalivedsCommandLine(t *testing.T) {
	needs.Namespaces(t)
	const conf = "virtual_server 10.0.0.1 80 {\nprotocol TCP\nreal_server 10.0.0.2 80 {\n}\n}\n"
	for flags, want := range map[string]string{"-nlDd -S 0": "vrrp lvs", "-P": "vrrp"} {
		dir := t.TempDir()
		in := func(name string) string { return filepath.Join(dir, name) }
		if err := os.WriteFile(in("x.conf"), []byte(conf), 0o600); err != nil {
			t.Fatal(err)
		}
		args := append([]string{"node"}, strings.Fields(flags)...)
		cmd := child(t, "solovip", append(args, "-f", in("x.conf"), "-r", in("vrrp"), "-c", in("lvs"), "--run-dir", in("run"), "--state-dir", in("state"))...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		var log await.Log
		cmd.Stdout, cmd.Stderr = &log, &log
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		running := func() string {
			var all []string
			for _, name := range []string{"vrrp", "lvs"} {
				id, _ := os.ReadFile(in(name)) // there is none yet
				line, _ := os.ReadFile(filepath.Join("/proc", strings.TrimSpace(string(id)), "cmdline"))
				if bytes.HasSuffix(line, []byte("--worker\x00"+name+"\x00")) {
					all = append(all, name)
				}
			}
			return strings.Join(all, " ")
		}
		await.That(t, flags+": "+want, func() bool { return await.Seen(t, running()) == want })
		await.That(t, "it serves", func() bool { return strings.Contains(await.Seen(t, log.String()), "started") })
		if is := running(); is != want {
			t.Errorf("%s: %s, want %s", flags, is, want)
		}
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("%s: %v\n%s", flags, err, log.String())
		}
		if left, _ := filepath.Glob(in("[vl]*")); len(left) > 0 {
			t.Errorf("%s: files are left: %v", flags, left)
		}
	}
}

// TestConfigTestIntoAFile: --config-test=FILE writes the findings to that file.
func TestConfigTestIntoAFile(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	code, out, errOut := solovip(t, "node", "--config-test="+log, "-f", "/nowhere/x.conf")
	if text, err := os.ReadFile(log); err != nil || code != exitUsage || out+errOut != "" || !strings.Contains(string(text), "1 error") {
		t.Errorf("exit code %d, output %q, in the file %q, %v", code, out+errOut, text, err)
	}
}

// TestConfigTestIntoAFileNamedLikeABoolean: the name of the file does not switch the test off, which would start a node.
func TestConfigTestIntoAFileNamedLikeABoolean(t *testing.T) {
	dir := t.TempDir()
	cmd := child(t, "solovip", "node", "--config-test=f", "-f", "/nowhere/x.conf", "--pid", "/nowhere/pid") // a node could not write that
	cmd.Dir = dir
	out, _ := cmd.CombinedOutput() // the configuration has an error
	if text, err := os.ReadFile(filepath.Join(dir, "f")); err != nil || len(out) > 0 || !strings.Contains(string(text), "1 error") {
		t.Errorf("output %q, in the file %q, %v", out, text, err)
	}
}
