package config

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/solovip/solovip/internal/testing/tooltest"
)

// TestKeepalivedAgrees runs the real keepalived with every file in testdata whose first line contains
// keepalived's expected verdict:
//
//	clean      it finds nothing: we find no error
//	complains  it reports something, but starts: we report something too
//	exits      it does not start: we find an error
//	spins      it loops forever
//
// Where keepalived 2.3 disagrees with 2.2, the line has both verdicts, as in "clean; since 2.3: complains". The installed
// keepalived has to give the verdict of its version. solovip follows 2.2, whichever is installed.
func TestKeepalivedAgrees(t *testing.T) {
	program := keepalived(t)
	inNetwork(t)
	since23 := tooltest.KeepalivedIsAtLeast(t, program, 2, 3)
	seen := make(map[string]int)
	for _, file := range samples(t) {
		want, later, changed := strings.Cut(verdict(t, file), "; since 2.3: ")
		if want == "" {
			continue
		}
		seen[want]++
		wantInstalled := want
		if changed && since23 {
			wantInstalled = later
		}
		got, out := judge(t, program, file) // not in a subtest, because that runs on another thread
		t.Run(filepath.Base(file), func(t *testing.T) {
			if got != wantInstalled {
				t.Errorf("keepalived: %s, the first line says %s\n%s", got, wantInstalled, out)
			}
			_, report := Load(filepath.Base(file), testOptions())
			switch {
			case want == "clean" && report.HasErrors():
				t.Errorf("keepalived runs it, we have errors: %v", report.Errors())
			case want == "complains" && len(report.Findings) == 0:
				t.Error("keepalived complains, we find nothing")
			case want == "exits" && !report.HasErrors():
				t.Error("keepalived does not run it, we find no error")
			}
		})
	}
	for _, v := range []string{"clean", "complains", "exits"} {
		if seen[v] == 0 {
			t.Errorf("no file for the verdict %q", v)
		}
	}
}

// keepalived returns the path of the program. In CI it has to exist.
func keepalived(t *testing.T) string {
	t.Helper()
	for _, name := range []string{"keepalived", "/usr/sbin/keepalived"} {
		if p, err := exec.LookPath(name); err == nil {
			return p
		}
	}
	without(t, "keepalived is not installed")
	return ""
}

// without skips the test. In CI it fails the test.
func without(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(why)
	}
	t.Skip(why)
}

// inNetwork moves the test's thread, and the processes that it starts, into a new network namespace with eth0
// and eth1. Both the thread and the namespace end with the test.
func inNetwork(t *testing.T) {
	t.Helper()
	runtime.LockOSThread() // never unlocked, because the thread cannot be reused
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		without(t, "network namespace: "+err.Error())
	}
	for _, args := range []string{
		"link set lo up", "link add eth0 type veth peer name eth1",
		"link set eth0 up", "link set eth1 up", "address add 10.9.9.1/24 dev eth0",
	} {
		if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
			without(t, "ip "+args+": "+string(out))
		}
	}
}

// verdict returns keepalived's verdict from the first line of a file; empty: there is none.
func verdict(t *testing.T, file string) string {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // read-only
	s := bufio.NewScanner(f)
	s.Scan()
	v, _ := strings.CutPrefix(s.Text(), "# keepalived: ")
	if v == s.Text() {
		return ""
	}
	return v
}

// judge returns keepalived's verdict on a file. The exit code is 0 if nothing was found, 4 or 5 if something
// was found, and 6 for scripts that run as root, possibly with other findings. With any other code keepalived
// does not use the file: 2 means a missing value, 255 some broken blocks.
func judge(t *testing.T, program, file string) (verdict, output string) {
	t.Helper()
	answer, spins := tooltest.KeepalivedConfigTest(t, program, "--config-id=node1", "--use-file="+file)
	code, out := answer.Code, answer.Output()
	said := 0
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, "SECURITY VIOLATION") {
			said++
		}
	}
	switch {
	case spins:
		return "spins", out
	case code != 0 && code != 4 && code != 5 && code != 6:
		return "exits", out
	case code == 4 || code == 5 || said > 0:
		return "complains", out
	}
	return "clean", out
}
